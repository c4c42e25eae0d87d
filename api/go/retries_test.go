package parley

import (
	"context"
	"net/http"
	"strconv"
	"testing"
	"time"
)

func blindPut(db *Client, options ...Option) error {
	return errorOf(db.Put(background, "k", []byte("v"), append(options, Replacing(NoContext))...))
}

func TestOutcomeSpeaksOfAllAttempts(t *testing.T) {
	invalid, unavailable := refusing(400, "invalid_argument"), refusing(503, "unavailable")
	timedOut := answering(504, `{"outcome":"unknown","error":{"code":"unknown"}}`)
	decided := answering(412, `{"outcome":"not_written","decided":true,"error":{"code":"condition_failed"}}`)
	for name, c := range map[string]struct {
		first, second handler
		want          error
	}{
		"a refusal, then a success":         {unavailable, healthy, nil},
		"a break, then a success":           {breaking, healthy, nil},
		"a proxy's page, then a success":    {answering(502, "<html>"), healthy, nil},
		"two refusals":                      {unavailable, unavailable, ErrUnavailable},
		"a final refusal":                   {invalid, healthy, ErrInvalid},
		"a break, then a final refusal":     {breaking, invalid, ErrUnknown},
		"a timeout, then a final refusal":   {timedOut, invalid, ErrUnknown},
		"a proxy's 503, then a refusal":     {answering(503, "<html>"), invalid, ErrUnknown},
		"200 without an outcome":            {answering(200, "{}"), invalid, ErrUnknown},
		"a break, then a decided condition": {breaking, decided, ErrConditionFailed},
	} {
		t.Run(name, func(t *testing.T) {
			db, _ := mocks(t, Config{}, c.first, c.second)
			if _, err := db.Increment(background, "k", 1); c.want == nil {
				equal(t, err, nil)
			} else {
				failsWith(t, err, c.want)
			}
		})
	}
}

func TestEachAttemptTellsItsTimeoutAndRepeatsTheirAge(t *testing.T) {
	db, nodes := mocks(t, Config{Timeout: 40 * time.Second}, refusing(503, "not_ready"), breaking, healthy)
	equal(t, blindPut(db), nil)
	for i, node := range nodes {
		r := node.seen()[0]
		equal(t, r.Header.Get("Parley-Op-Id"), nodes[0].seen()[0].Header.Get("Parley-Op-Id"))
		equal(t, r.Header.Get("Parley-Retry-Age") != "", i == 2)
		equal(t, must(time.ParseDuration(r.URL.Query().Get("timeout"))) > 20*time.Second, true)
	}
}

func TestProxyMayRepeatEveryPutAndDelete(t *testing.T) {
	listed := answering(200, `{"answers":[{"status":200,"body":{"outcome":"ok"}}]}`)
	db, nodes := mocks(t, Config{NoDiscovery: true}, inTurn(listed, healthy))
	must(db.PutMany(background, []Write{{Key: "k", Context: NoContext}}))
	must(db.Delete(background, "k", Replacing(NoContext)))
	equal(t, blindPut(db), nil)
	contains(t, nodes[0].seen()[0].body, `"marks_retries":false`)
	for _, r := range nodes[0].seen() {
		equal(t, []any{r.Header.Get("Parley-Retry-Age"), r.URL.Query().Has("marks_retries")}, []any{"0", false})
	}
}

func TestOtherCentreIsNotAskedOnceALocalNodeHasRefused(t *testing.T) {
	db, nodes := mocks(t, Config{DC: "west"}, refusing(503, "unavailable"), healthy)
	for _, node := range nodes {
		node.dc, node.peers = "west", nodes[:1]
	}
	failsWith(t, errorOf(db.Increment(background, "k", 1)), ErrUnavailable)
	equal(t, len(nodes[1].seen()), 0)
}

func TestRepeatedCallIsMarkedWithTheAgeOfTheFirst(t *testing.T) {
	db, nodes := mocks(t, Config{}, inTurn(breaking, refusing(400, "invalid_argument"), healthy))
	e := failsWith(t, blindPut(db), ErrUnknown)
	age := e.RetryAge()
	must(db.Put(background, "k", []byte("v"), Replacing(e.Context), WithOpID(e.OpID)))
	first, last := nodes[0].seen()[0], nodes[0].seen()[2]
	equal(t, last.Header.Get("Parley-Op-Id"), first.Header.Get("Parley-Op-Id"))
	equal(t, must(strconv.ParseInt(last.Header.Get("Parley-Retry-Age"), 10, 64)) >= age.Milliseconds(), true)
	equal(t, last.URL.Query().Has("marks_retries"), false)
}

func TestUpdateOfCRDTIsNotRepeatedOnAConnectionThatWasUsedBefore(t *testing.T) {
	db, nodes := mocks(t, Config{}, inTurn(healthy, breaking, healthy), healthy)
	must(db.Add(background, "k", 1))
	failsWith(t, errorOf(db.Apply(background, "k", []Command{{"add", 1}})), ErrUnknown)
	equal(t, len(nodes[0].seen())+len(nodes[1].seen()), 2)
}

func TestCommandIsDatedByTheClusterAndGetsANewOpIDWithANewTime(t *testing.T) {
	skewed := answering(503, `{"outcome":"not_written","first_sent":12345,"error":{"code":"clock_skew"}}`)
	db, nodes := mocks(t, Config{}, inTurn(skewed, healthy))
	nodes[0].clockLag = time.Hour
	must(db.Increment(background, "k", 1))
	first, second := nodes[0].seen()[0].Header, nodes[0].seen()[1].Header
	sent := time.UnixMilli(must(strconv.ParseInt(first.Get("Parley-First-Sent"), 10, 64)))
	equal(t, time.Since(sent).Round(10*time.Minute), time.Hour)
	equal(t, second.Get("Parley-First-Sent"), "12345")
	equal(t, first.Get("Parley-Op-Id") == second.Get("Parley-Op-Id"), false)
}

func TestCancelledWriteIsUnknownOnlyOnceItWasSent(t *testing.T) {
	db, nodes := mocks(t, Config{}, silent)
	ctx, cancel := context.WithCancel(background)
	increment := func() error { return errorOf(db.Increment(ctx, "k", 1)) }
	result := started(increment)
	eventually(t, func() bool { return len(nodes[0].seen()) == 1 })
	cancel()
	failsWith(t, result(), ErrUnknown, context.Canceled)
	failsWith(t, increment(), ErrNotWritten, context.Canceled)
}

func TestRequestThatNoNodeWouldReadIsNotSent(t *testing.T) {
	db, nodes := mocks(t, Config{Timeout: time.Second}, breaking)
	value := make([]byte, 17<<20)
	err := errorOf(db.Put(background, "k", value, Replacing(NoContext)))
	equal(t, failsWith(t, err, ErrInvalid).Code, "too_large")
	err = errorOf(db.PutMany(background, []Write{{Key: "k", Value: value, Context: NoContext}}, WithTimeout(longTimeout)))
	equal(t, failsWith(t, err, ErrInvalid).Code, "too_large")
	err = errorOf(db.Increment(background, string(value[:50000]), 1))
	equal(t, failsWith(t, err, ErrInvalid).Code, "too_large")
	equal(t, len(nodes[0].seen()), 0)
}

func TestOverloadedListIsNotRepeatedBeyondTheBudget(t *testing.T) {
	db, nodes := mocks(t, Config{}, inTurn(refusing(503, "overloaded"), refusing(400, "invalid_argument")))
	db.cluster.budget.retries, db.cluster.budget.at = 1e9, time.Now()
	failsWith(t, errorOf(db.GetMany(background, []string{"k"})), ErrOverloaded)
	equal(t, len(nodes[0].seen()), 1)
}

func TestRedirectIsNotFollowed(t *testing.T) {
	other := newMock(t, healthy)
	db, _ := mocks(t, Config{}, func(w http.ResponseWriter, r received) {
		http.Redirect(w, r.Request, "http://"+other.address+r.RequestURI, http.StatusTemporaryRedirect)
	})
	failsWith(t, errorOf(db.Get(background, "k")), ErrUnavailable)
	equal(t, len(other.seen()), 0)
}

func TestListRepeatsOnlyItemsThatAreNotSettled(t *testing.T) {
	mixed := answering(200, `{"answers":[{"status":200,"body":{"outcome":"ok","version":"1"}},
		{"status":504,"body":{"outcome":"unknown","error":{"code":"unknown"}}},
		{"status":413,"body":{"outcome":"not_written","error":{"code":"too_large"}}}]}`)
	db, nodes := mocks(t, Config{}, mixed, refusing(403, "permission_denied"))
	writes := []Write{{Key: "a", Context: NoContext}, {Key: "b", Context: NoContext}, {Key: "c", Context: NoContext}}
	receipts, err := db.PutMany(background, writes)
	items := failsWith(t, err, ErrUnknown).Items
	equal(t, []any{receipts[0].Version, items[0]}, []any{"1", nil})
	failsWith(t, items[2], ErrInvalid)
	retry := nodes[1].seen()[0]
	open := object{"key": "b", "op_id": failsWith(t, items[1], ErrUnknown).OpID, "context": "none", "type": "string",
		"value_base64": "", "plain": false, "marks_retries": true}
	equal(t, retry.body, string(encode(object{"requests": []object{open}})))
	equal(t, retry.Header.Get("Parley-Retry-Age") != "", true)
}

func TestRangeDeleteThatFailsAfterSomeRowsIsUnknown(t *testing.T) {
	db, _ := mocks(t, Config{}, inTurn(answering(200, `{"outcome":"ok","deleted":3,"next":"x"}`), refusing(503, "unavailable")))
	deleted, err := db.DeleteRange(background, "a/")
	failsWith(t, err, ErrUnknown)
	equal(t, deleted.Rows, 3)
}

func TestAnswerThatMakesNoSenseIsAnErrorAndNoPanic(t *testing.T) {
	for _, body := range []string{
		"", "null", "[]", `{"outcome":"ok"}`, `{"outcome":"ok","replies":[null]}`, `{"outcome":"ok","replies":[true]}`,
		`{"outcome":"ok","replies":[{"map":[[]]}]}`, `{"outcome":"ok","replies":[{"integer":"x"}]}`,
		`{"outcome":"ok","values":[{}]}`, `{"outcome":"ok","values":[{"value_base64":"!"}]}`,
	} {
		t.Run(body, func(t *testing.T) {
			db, _ := mocks(t, Config{}, answering(200, body))
			failsWith(t, errorOf(db.Add(background, "k", 1)), ErrUnknown)
			failsWith(t, errorOf(db.Total(background, "k")), ErrNotWritten)
			failsWith(t, errorOf(db.GetMany(background, []string{"k"})), ErrNotWritten)
		})
	}
}
