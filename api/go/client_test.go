package parley

import (
	"context"
	"crypto/tls"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

var somePassword = "plk_" + strings.Repeat("0", 48)

func TestOpenRefusesWrongSettings(t *testing.T) {
	notPEM := filepath.Join(t.TempDir(), "ca.pem")
	equal(t, os.WriteFile(notPEM, []byte("text"), 0o600), nil)
	for want, config := range map[string]Config{
		`"http://a"`:         {Endpoints: []string{"http://a"}},
		`"a,b"`:              {Endpoints: []string{"a,b"}},
		`"a:70000"`:          {Endpoints: []string{"a:70000"}},
		"cannot be negative": {Timeout: -1},
		"data centre":        {DC: "east,west"},
		"plk_":               {Password: "secret"},
		"give a password":    {CAFile: notPEM},
		"for TLS":            {Password: "\n"},
		"48 digits":          {GetTLSConfig: func(context.Context) (*tls.Config, error) { return nil, nil }},
		"not both":           {Password: somePassword, GetPassword: func(context.Context) (string, error) { return "", nil }},
		"PEM":                {Password: somePassword, CAFile: notPEM},
		"cannot read CAFile": {Password: somePassword, CAFile: notPEM + "x"},
	} {
		config.Endpoints = append(config.Endpoints, "db.test")
		contains(t, failsWith(t, errorOf(Open(config)), ErrInvalid), want)
	}
}

func TestEnvironmentCountsOnlyWithoutEndpoints(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	equal(t, os.WriteFile(file, []byte(somePassword+"\n"), 0o600), nil)
	t.Setenv("PARLEY_ENDPOINTS", "a.test:7400, [::1]:7400,b.test")
	t.Setenv("PARLEY_PASSWORD_FILE", file)
	t.Setenv("PARLEY_DC", "west")
	empty, given := Config{}, Config{Endpoints: []string{"::1", "c.test:80"}}
	equal(t, []*Error{empty.complete(), given.complete()}, []*Error{nil, nil})
	equal(t, append(empty.Endpoints, empty.DC, empty.Password), []string{"a.test:7404", "[::1]:7404", "b.test:7404", "west", somePassword})
	equal(t, append(given.Endpoints, given.DC, given.Password), []string{"[::1]:7404", "c.test:80", "", ""})
}

func TestEnvironmentThatHasLostItsPasswordIsRefused(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty")
	equal(t, os.WriteFile(empty, nil, 0o600), nil)
	for _, name := range []string{"PARLEY_CA_FILE", "PARLEY_PASSWORD_FILE"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("PARLEY_PASSWORD", "")
			t.Setenv(name, empty)
			contains(t, failsWith(t, errorOf(Open(Config{})), ErrInvalid), name)
		})
	}
}

func TestExpiryIsRoundedUpWithoutAnOverflow(t *testing.T) {
	equal(t, []string{After(1500 * time.Microsecond).text, After(math.MaxInt64).text}, []string{"2ms", "9223372036855ms"})
}

func TestEmptyChangeIsNoErrorAndIsNotSent(t *testing.T) {
	db, nodes := mocks(t, Config{}, healthy)
	equal(t, must(db.SetFields(background, "k", nil))+must(db.RemoveFields(background, "k", nil)), 0)
	equal(t, must(db.AddMembers(background, "k", nil))+must(db.RemoveMembers(background, "k", nil)), 0)
	equal(t, must(db.ChangeFields(background, "k", Changes{})), map[string]int64{})
	equal(t, len(nodes[0].seen()), 0)
}

func TestClientWithoutAPasswordIsToldItsOwnSettings(t *testing.T) {
	db, _ := mocks(t, Config{}, refusing(401, "unauthenticated"))
	contains(t, failsWith(t, blindPut(db), ErrDenied), "PARLEY_PASSWORD_FILE and PARLEY_CA_FILE")
}

func TestWrongArgumentsAreRefusedBeforeAnythingIsSent(t *testing.T) {
	db, nodes := mocks(t, Config{}, healthy)
	for want, err := range map[string]error{
		"key is empty":            errorOf(db.Get(background, "")),
		"keyspace is empty":       errorOf(db.Keyspace("").Get(background, "k")),
		"option WithExpiry":       errorOf(db.Delete(background, "k", WithExpiry(Never()))),
		"a timeout":               errorOf(db.Get(background, "k", WithTimeout(0))),
		"needs a context":         errorOf(db.Put(background, "k", nil, WithOpID(NewOpID()))),
		"needs the op-id":         blindPut(db, WithRetryAge(time.Second)),
		"not both":                blindPut(db, ReplacingAll()),
		"condition is empty":      errorOf(db.PutIf(background, "k", nil, Condition{})),
		"cannot be a bool":        errorOf(db.Apply(background, "k", []Command{{"SET", true}})),
		"a session sets":          errorOf(db.Session("").Get(background, "k", AtLeast(NoContext))),
		"a page has":              errorOf(db.ScanPage(background, "", "", PageSize(0))),
		"needs a command":         errorOf(db.Apply(background, "k", nil)),
		"control character":       errorOf(db.Get(background, "k", AtLeast("abc\n"))),
		"first: the key is empty": errorOf(db.GetMany(background, []string{""})),
		"give it a unit":          blindPut(db, WithExpiry(After(60))),
		"below a millisecond":     errorOf(db.Batch(background, []Write{{Key: "k", Expiry: After(60)}})),
		"use Never":               errorOf(db.Expire(background, "k", At(time.Time{}))),
		"only one of":             errorOf(db.PutMany(background, []Write{{Key: "k", Value: []byte("v"), Typed: &Value{}}})),
		"lease":                   errorOf(db.Lock(background, "k", WithLease(0))),
		"only Batch":              errorOf(db.PutMany(background, []Write{{Key: "k", Touch: true}})),
		"takes no Context":        errorOf(db.Batch(background, []Write{{Key: "k", Context: NoContext}})),
		"value cannot be JSON":    errorOf(db.JSON[chan int]().Put(background, "k", nil)),
		"WithFirstSent needs W":   errorOf(db.Increment(background, "k", 1, WithFirstSent(time.Now()))),
	} {
		contains(t, failsWith(t, err, ErrInvalid), want)
	}
	equal(t, len(nodes[0].seen()), 0)
}

// discovered returns a client that was given one of two nodes, and has used both.
func discovered(t *testing.T, config Config) (db *Client, given, learned *mock) {
	db, nodes := mocks(t, config, healthy)
	given, learned = nodes[0], newMock(t, healthy)
	given.peers, learned.peers = []*mock{given, learned}, []*mock{given, learned}
	eventually(t, func() bool { return blindPut(db) == nil && len(learned.seen()) > 0 })
	return db, given, learned
}

func TestOnlyLearnedNodesAreAddressedByTheirID(t *testing.T) {
	_, given, learned := discovered(t, Config{})
	equal(t, given.seen()[0].Header.Get("Parley-Node"), "")
	equal(t, learned.seen()[0].Header.Get("Parley-Node"), "id of "+learned.address)
}

func TestFrozenNodeIsAvoidedUntilItThawsEvenIfContextsEndBeforeAnAttemptWould(t *testing.T) {
	db, _, frozen := discovered(t, Config{Timeout: 2 * time.Second})
	reachesFrozen := func() bool {
		before := len(frozen.seen())
		ctx, cancel := context.WithTimeout(background, 200*time.Millisecond)
		defer cancel()
		for range 4 {
			if _, err := db.Get(ctx, "k"); err != nil {
				return true
			}
		}
		return len(frozen.seen()) > before
	}
	frozen.isFrozen.Store(true)
	eventually(t, func() bool { return !reachesFrozen() })
	frozen.isFrozen.Store(false)
	before := len(frozen.seen())
	eventually(t, func() bool { return blindPut(db) == nil && len(frozen.seen()) > before })
}

func TestFirstCallsShareOneGreetingAndOutliveTheCallThatMakesIt(t *testing.T) {
	db, nodes := mocks(t, Config{}, healthy)
	nodes[0].isFrozen.Store(true)
	ctx, cancel := context.WithCancel(background)
	first := started(func() error { return errorOf(db.Get(ctx, "k")) })
	eventually(t, func() bool { return nodes[0].greetings.Load() == 1 })
	var others []func() error
	for range 50 {
		others = append(others, started(func() error { return blindPut(db) }))
	}
	eventually(t, func() bool { return db.cluster.inFlight.Load() == 51 })
	equal(t, nodes[0].greetings.Load(), 1)
	nodes[0].isFrozen.Store(false)
	cancel()
	failsWith(t, first(), context.Canceled)
	for _, result := range others {
		equal(t, result(), nil)
	}
}

func TestNodeBeforeTheReleaseIsNamed(t *testing.T) {
	db, nodes := mocks(t, Config{}, func(w http.ResponseWriter, r received) {
		w.Header().Del("Parley-Time")
		refusing(400, "invalid_argument")(w, r)
	})
	e := failsWith(t, blindPut(db), ErrNotWritten)
	equal(t, e.Code, "unsupported")
	contains(t, e, nodes[0].address+" is older than 0.6")
}

func TestCloseEndsCallsAndLeavesNoGoroutine(t *testing.T) {
	db, nodes := mocks(t, Config{}, inTurn(healthy, streaming(heartbeat("p")), silent))
	lock, watch := must(db.Lock(background, "l")), must(db.Watch(background, ""))
	write := started(func() error { return blindPut(db) })
	eventually(t, func() bool { return len(nodes[0].seen()) == 3 })
	db.Keyspace("other").Close()
	failsWith(t, write(), ErrClosed, ErrUnknown)
	failsWith(t, blindPut(db), ErrClosed, ErrNotWritten)
	failsWith(t, errorOf(watch.Next(background)), ErrClosed)
	equal(t, lock.Held(), false)
	eventually(t, func() bool {
		stacks := make([]byte, 1<<20)
		text := string(stacks[:runtime.Stack(stacks, true)])
		return !strings.Contains(text, "(*cluster)") && !strings.Contains(text, "persistConn")
	})
}

func TestEightUpdatesOfAKeyRunAtATimeAndLeaveNothingBehind(t *testing.T) {
	db, _ := mocks(t, Config{}, healthy)
	var merging atomic.Int64
	proceed := make(chan struct{})
	update := func(key string, merge func([][]byte) ([]byte, error)) func() error {
		return started(func() error { return errorOf(db.Update(background, key, merge)) })
	}
	var results []func() error
	for range 20 {
		results = append(results, update("k", func([][]byte) ([]byte, error) {
			merging.Add(1)
			<-proceed
			return nil, nil
		}))
	}
	eventually(t, func() bool { return merging.Load() >= 8 && db.cluster.inFlight.Load() == 20 })
	equal(t, update("other", func([][]byte) ([]byte, error) { return nil, nil })(), nil)
	equal(t, merging.Load(), 8)
	close(proceed)
	for _, result := range results {
		equal(t, result(), nil)
	}
	equal(t, len(db.cluster.gates.byKey), 0)
}

func TestOnlyTheLastAgesAreRemembered(t *testing.T) {
	var all ages
	first, now := NewOpID(), time.Now()
	all.note(first, now)
	all.note(first, now.Add(time.Hour))
	equal(t, all.of(first), now)
	for range 10000 {
		all.note(NewOpID(), now)
	}
	equal(t, []any{len(all.byID), all.of(first).IsZero()}, []any{10000, true})
}

func TestObserverGetsTheErrorAndEachAttempt(t *testing.T) {
	var calls []Call
	db, nodes := mocks(t, Config{Observer: func(call Call) { calls = append(calls, call) }}, breaking, refusing(400, "invalid_argument"))
	err := blindPut(db)
	equal(t, len(calls), 1)
	call := calls[0]
	equal(t, []any{call.Context, call.Name, call.Key, call.Outcome, call.Err}, []any{background, "put", "k", Unknown, err})
	first, second := call.Attempts[0], call.Attempts[1]
	equal(t, []any{first.Node, first.Status, second.Node, second.Status}, []any{nodes[0].address, 0, nodes[1].address, 400})
}
