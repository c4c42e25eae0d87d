package parley

import (
	"context"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

func heartbeat(position string) string {
	return "event: heartbeat\ndata: {\"event\":\"heartbeat\"}\nid: " + position + "\n\n"
}

func putEvent(key, idLine string) string {
	return `data: {"event":"put","key":"` + key + `","values":[{"value":"v"}]}` + "\n" + idLine + "\n"
}

// streaming sends the text, and then keeps the connection open.
func streaming(text string) handler {
	return func(w http.ResponseWriter, r received) {
		io.WriteString(w, text)
		w.(http.Flusher).Flush()
		silent(w, r)
	}
}

func nextEvents(watch *Watch, count int) (keysAndPositions []string) {
	for range count {
		event := must(watch.Next(background))
		keysAndPositions = append(keysAndPositions, event.Key+" "+event.Position)
	}
	return keysAndPositions
}

func TestWatchResumesAfterTheLastWholePage(t *testing.T) {
	cut := answering(200, heartbeat("p0")+putEvent("a", "")+putEvent("b", "id: p1\n")+putEvent("c", "")+putEvent("d", "id: p"))
	db, nodes := mocks(t, Config{}, inTurn(cut, streaming(putEvent("c", "id: p2\n"))))
	watch := must(db.Watch(background, ""))
	equal(t, nextEvents(watch, 3), []string{"a p0", "b p1", "c p2"})
	equal(t, nodes[0].seen()[1].URL.Query().Get("from"), "p1")
}

func TestWatchLeavesAFrozenNode(t *testing.T) {
	db, nodes := mocks(t, Config{Timeout: 4 * time.Second}, streaming(heartbeat("p0")), streaming(putEvent("a", "id: p1\n")))
	watch := must(db.Watch(background, ""))
	nodes[0].isFrozen.Store(true)
	equal(t, nextEvents(watch, 1), []string{"a p1"})
}

func TestWatchOutlivesTheContextOfNextButNotItsOwn(t *testing.T) {
	db, _ := mocks(t, Config{}, streaming(heartbeat("p0")+heartbeat("p1")))
	ctx, cancel := context.WithCancel(background)
	watch := must(db.Watch(ctx, ""))
	short, end := context.WithTimeout(background, time.Millisecond)
	defer end()
	failsWith(t, errorOf(watch.Next(short)), context.DeadlineExceeded)
	eventually(t, func() bool { return watch.Position() == "p1" })
	cancel()
	failsWith(t, errorOf(watch.Next(background)), context.Canceled)
}

func TestWatchEndsWhenItsRightIsTakenAway(t *testing.T) {
	ending := answering(200, heartbeat("p0")+"data: {\"event\":\"end\"}\n\n")
	db, _ := mocks(t, Config{}, inTurn(ending, refusing(403, "permission_denied")))
	watch := must(db.Watch(background, ""))
	failsWith(t, errorOf(watch.Next(background)), ErrDenied)
	failsWith(t, errorOf(watch.Next(background)), ErrDenied)
}

func TestEventsOutlastATimeInWhichNoNodeServes(t *testing.T) {
	var isBack atomic.Bool
	db, nodes := mocks(t, Config{}, func(w http.ResponseWriter, r received) {
		if isBack.Load() {
			streaming(putEvent("a", "id: p1\n"))(w, r)
		} else if r.URL.Query().Has("from") {
			refusing(503, "not_ready")(w, r)
		} else {
			answering(200, heartbeat("p0"))(w, r)
		}
	})
	var watch *Watch
	eventually(t, func() bool {
		watch, _ = db.Watch(background, "", WithTimeout(200*time.Millisecond))
		return watch != nil
	})
	failsWith(t, errorOf(watch.Next(background)), ErrUnavailable)
	result := started(func() error {
		for _, err := range watch.Events(background) {
			return err
		}
		return ErrClosed
	})
	before := len(nodes[0].seen())
	eventually(t, func() bool { return len(nodes[0].seen()) > before+2 })
	isBack.Store(true)
	equal(t, []any{result(), watch.Position()}, []any{nil, "p1"})
}

func TestEventsEndWithoutAnErrorWhenTheWatchIsClosed(t *testing.T) {
	db, _ := mocks(t, Config{}, streaming(heartbeat("p0")+putEvent("a", "")+putEvent("b", "id: p1\n")))
	watch := must(db.Watch(background, ""))
	var seen []any
	for event, err := range watch.Events(background) {
		seen = append(seen, event.Key, err)
		equal(t, watch.Close(), nil)
	}
	equal(t, append(seen, watch.Position()), []any{"a", nil, "p0"})
}
