package parley

import (
	"errors"
	"fmt"
	"iter"
	"math/rand"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// TestOnARealNode has the calls and options that the conformance suite does not drive.
func TestOnARealNode(t *testing.T) {
	db := startNode(t)
	for name, test := range map[string]func(*testing.T, *Client){
		"typed_values_are_copied":           typedValuesAreCopied,
		"maps_have_their_own_calls":         mapsHaveTheirOwnCalls,
		"expiries_are_set_and_told":         expiriesAreSetAndTold,
		"options_reach_the_node":            optionsReachTheNode,
		"json_is_merged_and_compared":       jsonIsMergedAndCompared,
		"listings_are_filtered_and_paged":   listingsAreFilteredAndPaged,
		"own_op_ids_apply_once":             ownOpIDsApplyOnce,
		"thousands_call_at_once":            thousandsCallAtOnce,
		"items_fail_alone":                  itemsFailAlone,
		"sessions_outlive_refused_contexts": sessionsOutliveRefusedContexts,
		"locks_are_renewed_by_hand":         locksAreRenewedByHand,
	} {
		t.Run(name, func(t *testing.T) {
			settings := Settings{ReplicationFactor: 1, Separator: "/", TTLMillis: 3600_000, ReadLevel: "1", WriteLevel: All}
			made := must(db.CreateKeyspace(background, name[:10], settings))
			settings.Conflicts = "siblings"
			made.FeedBytes, made.Factors, made.Homes = 0, nil, nil
			equal(t, made.Settings, settings)
			test(t, db.Keyspace(made.Name))
		})
	}
}

func startNode(t *testing.T) *Client {
	if _, err := exec.LookPath("parleyd"); err != nil {
		t.Skip("parleyd is not on the PATH")
	}
	random := rand.New(rand.NewSource(time.Now().UnixNano()))
	address := fmt.Sprintf("127.%d.%d.%d", 1+random.Intn(250), 1+random.Intn(250), 100+random.Intn(150))
	must(net.Listen("tcp", address+":7404")).Close() // The address must not be another node's.
	node := exec.Command("parleyd", "--listen", address, "--seed", address, "--data-dir", t.TempDir())
	equal(t, node.Start(), nil)
	t.Cleanup(func() {
		node.Process.Kill()
		node.Wait()
	})
	db := open(t, Config{Endpoints: []string{address}})
	eventually(t, func() bool { return errorOf(db.Increment(background, "ready", 1)) == nil })
	return db
}

func valueOf(db *Client, key string) Value { return must(db.Get(background, key)).Values[0] }

func typedValuesAreCopied(t *testing.T, db *Client) {
	for _, want := range []Value{
		{Type: "string", Data: []byte("\xff")},
		{Type: "counter", Data: []byte("-9007199254740993")},
		{Type: "hash", Fields: map[string]string{"name": "Ann"}},
		{Type: "set", Members: []string{"a", "\xff"}},
		{Type: "crdt-set", Members: []string{"a"}},
		{Type: "crdt-map", Fields: map[string]string{"\xff": "a"}, Siblings: map[string][]string{"\xff": {"a", "b"}}},
	} {
		key, value := want.Type, want
		must(db.PutValue(background, key, value))
		must(db.PutMany(background, []Write{{Key: key + "2", Typed: &value}}))
		must(db.Batch(background, []Write{{Key: key + "3", Typed: &value}}))
		for _, read := range append(must(db.GetMany(background, []string{key + "2", key + "3"})), must(db.Get(background, key))) {
			got := read.Values[0]
			equal(t, Value{Type: got.Type, Data: got.Data, Members: got.Members, Fields: got.Fields, Siblings: got.Siblings}, want)
		}
	}
	failsWith(t, errorOf(must(db.Get(background, "hash")).Value()), ErrInvalid)
	failsWith(t, errorOf(db.Update(background, "hash", nil)), ErrInvalid)
	must(db.Increment(background, "exact", 1))
	contains(t, failsWith(t, errorOf(db.Total(background, "exact")), ErrInvalid), "Increment is read by Get")
	_, siblings, err := db.Fields(background, "crdt-map")
	equal(t, []any{siblings, err}, []any{map[string][]string{"\xff": {"a", "b"}}, nil})
}

func mapsHaveTheirOwnCalls(t *testing.T, db *Client) {
	equal(t, must(db.SetFields(background, "k", map[string]string{"a": "1", "b": "2"})), 2)
	equal(t, must(db.RemoveFields(background, "k", []string{"a", "z"})), 1)
	equal(t, must(db.AddToField(background, "k", "n", 5)), 5)
	equal(t, must(db.ChangeFields(background, "k", Changes{Add: map[string]int64{"n": 1, "m": 2}})), map[string]int64{"n": 6, "m": 2})
	equal(t, valueOf(db, "k").Fields, map[string]string{"b": "2", "n": "6", "m": "2"})
}

func expiriesAreSetAndTold(t *testing.T, db *Client) {
	for want, expiry := range map[time.Duration]Expiry{0: Never(), time.Hour: {}, 2 * time.Hour: After(2 * time.Hour), 3 * time.Hour: At(time.Now().Add(3 * time.Hour))} {
		key := want.String()
		must(db.Put(background, key+"put", nil, WithExpiry(expiry)))
		must(db.PutIf(background, key+"if", nil, Condition{Absent: true}, WithExpiry(expiry)))
		must(db.Increment(background, key+"increment", 1, WithExpiry(expiry)))
		must(db.PutMany(background, []Write{{Key: key + "many", Expiry: expiry}}))
		must(db.Batch(background, []Write{{Key: key + "batch", Expiry: expiry}}))
		for _, call := range []string{"put", "if", "increment", "many", "batch"} {
			raw, listed := valueOf(db, key+call), must(db.GetMany(background, []string{key + call}))[0].Values[0]
			equal(t, []any{call, raw.TTL.Round(time.Hour), listed.TTL.Round(time.Hour)}, []any{call, want, want})
			equal(t, []bool{raw.ExpiresAt.IsZero(), raw.ExpiresAt.Equal(listed.ExpiresAt)}, []bool{want == 0, true})
		}
	}
	must(db.Batch(background, []Write{{Key: "0sput", Touch: true, Expiry: After(time.Hour)}}))
	equal(t, valueOf(db, "0sput").TTL.Round(time.Hour), time.Hour)
	for _, key := range []string{"0sput", "0sif"} {
		equal(t, must(db.Expire(background, key, At(time.Now().Add(-time.Hour)))), true)
		equal(t, must(db.Expire(background, key, Never())), false)
	}
}

func optionsReachTheNode(t *testing.T, db *Client) {
	receipt := must(db.Put(background, "k", []byte("v"), InBackground(), WithTrace(), WithLevel(One)))
	equal(t, []any{receipt.Level, receipt.Required, len(receipt.Replicas), len(receipt.Trace) > 0}, []any{One, 1, 1, true})
	read := must(db.Get(background, "k", WithTrace(), AtLeast(receipt.Context), OrLevel(One)))
	equal(t, []any{read.Level, read.Required, read.Answered, read.Trace[0].What}, []any{Level("1"), 1, 1, "read"})
	foreign := AtLeastEach(map[string][]Context{"other": {receipt.Context}})
	equal(t, failsWith(t, errorOf(db.GetMany(background, []string{"other"}, foreign)), ErrInvalid).Code, "bad_context")
	var stored Receipt
	must(db.Add(background, "count", 1, StoreReceipt(&stored)))
	equal(t, stored.Level, All)
	must(db.Delete(background, "k", InMemory(), AtLeast(receipt.Context), OrLevel(One)))
	eventually(t, func() bool { return must(must(db.Get(background, "k")).Value()) == nil })
}

func jsonIsMergedAndCompared(t *testing.T, db *Client) {
	numbers := db.JSON[int]()
	must(numbers.Put(background, "k", 1, Replacing(NoContext)))
	must(numbers.Put(background, "k", 2, Replacing(NoContext)))
	_, siblings, _ := numbers.Get(background, "k")
	failsWith(t, errorOf(siblings.Value()), ErrConflict)
	must(numbers.Update(background, "k", func(seen []int) (int, error) { return seen[0] + seen[1], nil }))
	e := failsWith(t, errorOf(numbers.PutIf(background, "k", 9, siblings.Unchanged())), ErrConditionFailed)
	equal(t, must(numbers.Decode(e.Values)), []int{3})
	failure := errors.New("the merge says no")
	failsWith(t, errorOf(numbers.Update(background, "k", func([]int) (int, error) { return 9, failure })), failure, ErrNotWritten)
	failsWith(t, errorOf(db.JSON[string]().Update(background, "k", nil)), ErrInvalid)
	must(numbers.PutIf(background, "k", 4, must(db.Get(background, "k")).Unchanged()))
	must(numbers.Update(background, "k", func([]int) (int, error) { return 0, ErrDelete }))
	equal(t, must(db.Get(background, "k")).Found(), false)
}

func keysOf(rows iter.Seq2[Row, error]) (keys []string) {
	for row, err := range rows {
		keys = append(keys, must(row, err).Key)
	}
	return keys
}

func listingsAreFilteredAndPaged(t *testing.T, db *Client) {
	var keys []string
	for _, n := range []int64{-10, -9, 0, 9, 10} {
		keys = append(keys, "a/"+SortableInt(n))
		must(db.Put(background, keys[len(keys)-1], []byte("v")))
	}
	equal(t, keysOf(db.Range(background, "a/", PageSize(2), KeysOnly())), keys)
	equal(t, keysOf(db.Range(background, "a/", Limit(0))), nil)
	equal(t, keysOf(db.Scan(background, "", Matching("*09"), KeysOnly(), PageSize(1))), keys[3:4])
	equal(t, must(db.ScanPage(background, "a/", "", CountOnly())).Count, 5)
	equal(t, must(db.DeleteRange(background, "a/", To(keys[2]), PageSize(1))).Rows, 2)
	equal(t, must(db.RangePage(background, "a/", "", CountOnly())), Page{Count: 3, Level: "1", Skipped: 2})
	first := must(db.RangePage(background, "a/", "", PageSize(1), Reverse()))
	second := must(db.RangePage(background, "a/", first.Next, PageSize(1), Reverse())).Rows[0]
	must(db.Delete(background, second.Key, Replacing(second.Context)))
	equal(t, keysOf(db.Range(background, "a/")), []string{keys[2], keys[4]})
	failsWith(t, errorOf(db.DeleteRange(background, "a/", From(""))), ErrInvalid)
}

func ownOpIDsApplyOnce(t *testing.T, db *Client) {
	batchID, putID, commandID, now := db.NewBatchID(), NewOpID(), NewOpID(), time.Now()
	for _, age := range []time.Duration{0, time.Second} {
		must(db.Batch(background, []Write{{Key: "batch", Value: []byte("1")}}, WithOpID(batchID)))
		must(db.Increment(background, "batch", 1))
		must(db.PutMany(background, []Write{{Key: "put", Context: NoContext, OpID: putID, RetryAge: age}}))
		equal(t, must(db.Increment(background, "count", 1, WithOpID(commandID), WithFirstSent(now))), 1)
	}
	equal(t, []any{string(valueOf(db, "batch").Data), len(must(db.Get(background, "put")).Values)}, []any{"3", 1})
}

func thousandsCallAtOnce(t *testing.T, db *Client) {
	results := make([]func() error, 4000)
	for i := range results {
		results[i] = started(func() error { return errorOf(db.Get(background, "k", WithTimeout(4*longTimeout))) })
	}
	for _, result := range results {
		equal(t, result(), nil)
	}
}

func itemsFailAlone(t *testing.T, db *Client) {
	writes := []Write{{Key: "a", Value: []byte("old")}, {Key: "b", Value: make([]byte, 5<<20)}, {Key: "a", Value: []byte("new")}}
	items := failsWith(t, errorOf(db.PutMany(background, writes)), ErrUnknown).Items
	equal(t, []any{items[0], failsWith(t, items[1], ErrInvalid).Code, items[2]}, []any{nil, "too_large", nil})
	reads, err := db.GetMany(background, []string{strings.Repeat("k", 70000), "a"})
	failsWith(t, failsWith(t, err, ErrNotWritten).Items[0], ErrInvalid)
	equal(t, string(must(reads[1].Value())), "new")
}

func sessionsOutliveRefusedContexts(t *testing.T, db *Client) {
	session := db.Session("")
	for i := range 2 * maxSent {
		must(session.Put(background, "k", []byte{byte(i)}, Replacing(NoContext)))
	}
	equal(t, len(session.held(keyID(db.keyspace, "k"))) <= maxSent, true)
	equal(t, len(must(session.Get(background, "k")).Values), 2*maxSent)
	must(db.DropKeyspace(background, db.keyspace))
	must(db.CreateKeyspace(background, db.keyspace, Settings{ReplicationFactor: 1, Conflicts: "lww"}))
	read := must(session.GetMany(background, []string{"k"}))[0]
	equal(t, []bool{read.Found(), read.Degraded, session.HasBadToken(), session.Degraded()}, []bool{false, true, true, true})
	for _, value := range []string{"old", "new"} {
		must(session.Put(background, "k", []byte(value)))
	}
	equal(t, string(must(must(session.Get(background, "k")).Value())), "new")
	must(session.Delete(background, "k"))
	equal(t, must(session.Get(background, "k")).Found(), false)
}

func locksAreRenewedByHand(t *testing.T, db *Client) {
	lock := must(db.Lock(background, "l", WithHolder("ann"), WithoutRenewal(), WithLease(time.Hour)))
	contains(t, failsWith(t, errorOf(db.Lock(background, "l", WithWait(0))), ErrConditionFailed), "ann")
	equal(t, []error{lock.Renew(background), lock.Release(background)}, []error{nil, nil})
	failsWith(t, lock.Release(background), ErrConditionFailed)
}
