package parley

import (
	"encoding/json"
	"testing"
)

// holding returns a client whose node has this value for every key, and takes every write.
func holding(t *testing.T, value string) (*Client, *mock) {
	db, nodes := mocks(t, Config{}, answering(200, string(encode(object{"outcome": "ok", "values": []object{{"value": value}}}))))
	return db, nodes[0]
}

func TestUpdateKeepsTheDigitsOfUntouchedNumbers(t *testing.T) {
	const rest = `"id":1790123456789012345,"list":[0.10000000000000000000000000000000000001,1.50,-0,1e400,2.5],"none":null}`
	db, node := holding(t, `{"count":3,`+rest)
	must(db.JSON[map[string]any]().Update(background, "k", func(seen []map[string]any) (map[string]any, error) {
		equal(t, seen[0]["id"], any(json.Number("1790123456789012345")))
		seen[0]["count"] = seen[0]["count"].(float64) + 1
		return seen[0], nil
	}))
	equal(t, node.seen()[1].body, `{"count":4,`+rest)
}

func TestUpdateIsRefusedIfItsTypeWouldRoundANumber(t *testing.T) {
	type order struct {
		Price float64 `json:"price"`
	}
	keep := func(seen []order) (order, error) { return seen[0], nil }
	db, _ := holding(t, `{"price":1.50}`)
	must(db.JSON[order]().Update(background, "k", keep))
	db, node := holding(t, `{"price":1790123456789012345}`)
	contains(t, failsWith(t, errorOf(db.JSON[order]().Update(background, "k", keep)), ErrInvalid), `"/price"`)
	equal(t, len(node.seen()), 1)
}

func TestViewRefusesWhatItCouldOnlyReplace(t *testing.T) {
	view := Typed[any]{}
	failsWith(t, errorOf(view.Encode("\xff")), ErrInvalid)
	for _, text := range []string{"\"\xff\"", `"\ud800"`, `{a:b}`, `1 2`} {
		failsWith(t, errorOf(view.Decode([]Value{{Data: []byte(text)}})), ErrInvalid)
	}
}
