package parley

import (
	"net/http"
	"sync"
	"testing"
	"time"
)

// impatient returns a call that soon asks a second node, although its deadline is far away.
func impatient(db *Client) *call {
	c := db.cluster.newCall(background, "default")
	c.key, c.context, c.allowed = "k", NoContext, time.Second
	return c
}

func impatientGet(db *Client) error {
	_, e := impatient(db).get()
	return e.asError()
}

func impatientPut(db *Client) error {
	_, e := impatient(db).write(Write{})
	return e.asError()
}

func impatientPutMany(db *Client) error {
	c := impatient(db)
	rounds, items, _ := c.planWrites([]Write{{Key: "k", Context: NoContext}})
	c.writeRound(rounds[0])
	return items[0].failure.asError()
}

// greeted is mocks for a client that sends no greeting before its first request.
func greeted(t *testing.T, handlers ...handler) (*Client, []*mock) {
	db, nodes := mocks(t, Config{}, handlers...)
	for i := range nodes {
		equal(t, db.cluster.newCall(background, "default").greet(background, db.cluster.nodes[i]), nil)
	}
	return db, nodes
}

// slowFirst returns a client whose first node answers once the second, silent one has been asked. A
// get has opened a connection to it, so that the first attempt is also sent first.
func slowFirst(t *testing.T, answer handler) (*Client, *mock) {
	asked := make(chan struct{})
	db, nodes := greeted(t, inTurn(healthy, held(asked, answer)), closing(asked, silent))
	must(db.Get(background, "k"))
	return db, nodes[0]
}

// closing returns a handler that closes the channel, and then goes on as another.
func closing(channel chan struct{}, then handler) handler {
	closeOnce := sync.OnceFunc(func() { close(channel) })
	return func(w http.ResponseWriter, r received) {
		closeOnce()
		then(w, r)
	}
}

func TestFirstAttemptStaysOpenBesideASecond(t *testing.T) {
	asked := make(chan struct{})
	db, nodes := greeted(t, held(asked, healthy), closing(asked, silent))
	equal(t, impatientGet(db), nil)
	equal(t, []int{len(nodes[0].seen()), len(nodes[1].seen())}, []int{1, 1})
}

func TestRefusalOfTheSecondAttemptProvesNothingAboutTheFirst(t *testing.T) {
	asked := make(chan struct{})
	db, _ := greeted(t, held(asked, breaking), closing(asked, refusing(400, "invalid_argument")))
	failsWith(t, impatientPut(db), ErrUnknown)
}

func TestUnmarkedSuccessBesideASecondAttemptNeedsAMarkedOne(t *testing.T) {
	ok := answering(200, `{"outcome":"ok","answers":[{"status":200,"body":{"outcome":"ok"}}]}`)
	for _, put := range []func(*Client) error{impatientPut, impatientPutMany} {
		db, first := slowFirst(t, ok)
		equal(t, put(db), nil)
		seen := first.seen()[1:]
		equal(t, []bool{seen[0].Header.Get("Parley-Retry-Age") != "", seen[1].Header.Get("Parley-Retry-Age") != ""}, []bool{false, true})
	}
}

func TestUnmarkedSuccessCountsOnlyIfAllOtherAttemptsAreRefused(t *testing.T) {
	for _, other := range []*Error{invalid("no"), unknown("silence")} {
		var all tally
		all.note(unconfirmedBy(new(answer)))
		all.note(other)
		a, e := all.result()
		equal(t, []bool{a != nil, e != nil && e.Outcome == Unknown}, []bool{other.Outcome == NotWritten, other.Outcome == Unknown})
	}
}

func TestSlowPutMakesTheNextOneWaitLongerUntilOneIsQuick(t *testing.T) {
	db, _ := slowFirst(t, healthy)
	equal(t, impatientPut(db), nil)
	put := &request{kind: repeatable, op: operation{id: NewOpID()}}
	patienceOf := func(r *request) time.Duration { return impatient(db).newPlan(r).patience }
	equal(t, []bool{patienceOf(put) > 375*time.Millisecond, patienceOf(&request{kind: reading}) == 250*time.Millisecond}, []bool{true, true})
	equal(t, blindPut(db), nil)
	equal(t, patienceOf(put), 250*time.Millisecond)
}

func TestBucketHasTenTokensAndGainsOneForTenRequests(t *testing.T) {
	var b budget
	taken := func(requests int) (count int) {
		for range requests {
			b.countRequest(time.Now())
		}
		for b.takeToken() {
			count++
		}
		return count
	}
	equal(t, []int{taken(0), taken(9), taken(1), taken(30), taken(1000)}, []int{10, 0, 1, 3, 10})
}

func TestOnlyASlowAnswerOrSilenceMakesTheNextAttemptCostAToken(t *testing.T) {
	start := time.Now()
	for name, c := range map[string]struct {
		took       time.Duration
		status     int
		needsToken bool
	}{
		"a quick refusal": {0, 503, false}, "a slow refusal": {time.Second, 503, true}, "a late break": {time.Second, 0, false},
	} {
		p, a := plan{request: &request{kind: reading}, patience: time.Second}, &attempt{start: start}
		p.begin(a)
		equal(t, p.needsToken(), true)
		a.status, a.failure = c.status, refusal("unavailable", "no")
		p.end(a, start.Add(c.took))
		equal(t, []any{name, p.needsToken()}, []any{name, c.needsToken})
	}
}

func manyGets(db *Client, count int) (results []func() error) {
	for range count {
		results = append(results, started(func() error { return impatientGet(db) }))
	}
	return results
}

func TestSlowdownOfAllNodesAddsOnlyWhatTheBucketHolds(t *testing.T) {
	const calls = 60
	isDone := make(chan struct{})
	db, nodes := greeted(t, held(isDone, healthy), silent)
	results := manyGets(db, calls)
	eventually(t, func() bool { return len(nodes[0].seen()) == calls && len(nodes[1].seen()) >= 10 })
	close(isDone)
	for _, result := range results {
		equal(t, result(), nil)
	}
	equal(t, len(nodes[1].seen()) <= 10+calls/10, true)
}

func TestAllCallsLeaveAFrozenNode(t *testing.T) {
	db, nodes := greeted(t, healthy, healthy)
	nodes[0].isFrozen.Store(true)
	for _, result := range manyGets(db, 200) {
		equal(t, result(), nil)
	}
	equal(t, db.cluster.pick(func(*node) bool { return true }).address, nodes[1].address)
}
