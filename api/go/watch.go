package parley

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// A node sends a heartbeat after 5 idle seconds.
const maxSilence = 7 * time.Second

// Event is what a watch reports.
type Event struct {
	// Kind is "put" or "delete" for a key. After "reset", changes may have been missed, so all keys
	// follow until "synced".
	Kind string
	Row
	// Position is where to resume once this event and all before it are handled.
	Position string
}

// Watch follows changes. It reports the latest state of each changed key at least once, and moves
// to another node by itself. It holds one page of events, and reads no more until they are taken.
type Watch struct {
	end      context.CancelFunc
	events   chan Event
	failures chan *Error
	done     chan struct{}
	reason   *Error // why it has ended, once done is closed

	mutex    sync.Mutex
	position string
	isClosed bool
}

// Watch opens a watch of the keys that begin with prefix. It reports the writes that begin after
// this call, unless you pass [Resume]. It lasts until it is closed, or until ctx ends.
func (db *Client) Watch(ctx context.Context, prefix string, options ...Option) (*Watch, error) {
	return run(ctx, &db.Keys, "watch", "", forAll+"Resume ", options, func(c *call) (*Watch, *Error) {
		w := &Watch{events: make(chan Event), failures: make(chan *Error), done: make(chan struct{})}
		c.ctx, w.end = context.WithCancel(ctx)
		s, e := c.openStream(prefix, c.position)
		if e != nil {
			w.end()
			return nil, e
		}
		if w.position = cmp.Or(c.position, "now"); len(s.page) == 0 {
			w.position = s.position
		}
		later := c.cluster.newCall(c.ctx, c.keyspace)
		later.timeout = c.timeout
		if !c.cluster.start(func() { w.follow(later, prefix, s) }) {
			w.end()
			return nil, c.interruption()
		}
		return w, nil
	})
}

// Next waits for an event. If ctx ends first, or no node has served the watch within the timeout,
// it fails, but nothing is skipped, and you can call it again. Other errors, such as [ErrClosed] or
// [ErrDenied], end the watch and are returned from then on.
func (w *Watch) Next(ctx context.Context) (Event, error) { return w.next(ctx, w.failures) }

func (w *Watch) next(ctx context.Context, failures <-chan *Error) (Event, error) {
	select {
	case event := <-w.events:
		w.advance(event.Position)
		return event, nil
	case e := <-failures:
		return Event{}, e
	case <-w.done:
		return Event{}, w.reason
	case <-ctx.Done():
		return Event{}, refusal("cancelled", "%v", ctx.Err()).because(ctx.Err())
	}
}

// Events yields the events. Unlike Next, it waits for as long as no node serves, so it outlives a
// restart of the cluster. An error is the last thing that it yields, and there is none when the
// watch or client is closed. Leaving the loop does not close the watch.
func (w *Watch) Events(ctx context.Context) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		for {
			if event, err := w.next(ctx, nil); errors.Is(err, ErrClosed) || !yield(event, err) || err != nil {
				return
			}
		}
	}
}

// Position returns where to resume once all events that Next has returned are handled. Unlike that
// of the last event, it also advances while no key changes.
func (w *Watch) Position() string {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.position
}

func (w *Watch) advance(position string) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.position = position
}

// Close ends the watch and closes its connection. It may be called again, and always returns nil.
func (w *Watch) Close() error {
	w.mutex.Lock()
	w.isClosed = true
	w.mutex.Unlock()
	w.end()
	<-w.done
	return nil
}

func (w *Watch) follow(c *call, prefix string, s *stream) {
	defer close(w.done)
	defer w.end()
	for position, e := w.Position(), (*Error)(nil); w.reason == nil; {
		if e == nil {
			position = w.drain(c, s, position)
		} else {
			select { // This is only for a caller who is waiting, since the next try may succeed.
			case w.failures <- e:
			default:
			}
		}
		c.sleep(50 * time.Millisecond)
		if s, e = c.reopenStream(prefix, position); e != nil && (e.isFinal() || e.Is(ErrDenied)) {
			w.reason = e
		}
	}
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.isClosed {
		w.reason = refusal("closed", "the watch was closed")
	}
}

// drain hands over the events of a stream until that fails, and returns the position after them.
func (w *Watch) drain(c *call, s *stream, position string) string {
	defer s.close()
	c.cluster.start(func() { s.guard(c.cluster) })
	for {
		for i, event := range s.page {
			if event.Position = position; i == len(s.page)-1 {
				event.Position = s.position // It holds only after the whole page.
			}
			select {
			case w.events <- event:
			case <-c.ctx.Done():
				return position
			case <-c.cluster.lifetime.Done():
				return position
			}
		}
		position = s.position
		if w.advance(position); s.readPage() != nil {
			return position
		}
	}
}

// reopenStream tries for a whole timeout, since the other nodes may need a moment to notice a failure.
func (c *call) reopenStream(prefix, position string) (*stream, *Error) {
	c.restart()
	for {
		c.attempts = nil
		if s, e := c.openStream(prefix, position); e == nil || e.isFinal() || !c.pause(200*time.Millisecond) {
			return s, e
		}
	}
}

// openStream returns a stream whose first page has come, so that it has a position.
func (c *call) openStream(prefix, position string) (*stream, *Error) {
	r := &request{kind: reading, method: http.MethodGet, path: "/v1/" + escape(c.keyspace) + ":watch", isStream: true}
	r.query = parameter("prefix", prefix) + parameter("from", position)
	a, e := c.send(r)
	if e != nil {
		return nil, e
	}
	return a.stream, nil
}

// A stream is the response to a watch. It has server-sent events, in pages that end with an id.
type stream struct {
	node     *node
	body     io.ReadCloser
	ctx      context.Context
	cancel   context.CancelCauseFunc
	lines    *bufio.Scanner
	page     []Event
	position string                    // after the page
	heardAt  atomic.Pointer[time.Time] // nil while nobody waits for the node
}

func newStream(a *attempt, body io.ReadCloser) *stream {
	s := &stream{node: a.node, body: body, ctx: a.ctx, cancel: a.cancel, lines: bufio.NewScanner(body)}
	s.lines.Buffer(nil, maxAnswerBytes)
	return s
}

func (s *stream) close() {
	s.cancel(nil)
	s.body.Close()
}

// readPage reads all of a page before any of it is handed over, so a slow reader, whose connection
// the node may close, still makes progress.
func (s *stream) readPage() error {
	defer s.heardAt.Store(nil)
	s.page = nil
	for id, size := "", 0; size < maxAnswerBytes; size += len(s.lines.Bytes()) {
		now := time.Now()
		if s.heardAt.Store(&now); !s.lines.Scan() {
			return cmp.Or(s.lines.Err(), io.ErrUnexpectedEOF)
		}
		switch field, text, _ := bytes.Cut(s.lines.Bytes(), []byte(": ")); string(field) {
		case "id":
			id = string(text)
		case "data":
			var event wireRow
			if err := decode(text, &event); err != nil || event.Event == "end" {
				return fmt.Errorf("the watch has ended: %.200s", text)
			} else if event.Event != "heartbeat" {
				s.page = append(s.page, Event{Kind: event.Event, Row: event.row()})
			}
		case "": // Only the empty line proves that the id is whole.
			if id != "" {
				s.position = id
				return nil
			}
		}
	}
	return errors.New("a page of the watch is too large")
}

// guard ends a stream whose node has frozen. It checks a silent node, since heartbeats are rare.
func (s *stream) guard(c *cluster) {
	ticker := time.NewTicker(probePause / 3)
	defer ticker.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-ticker.C:
		}
		if at := s.heardAt.Load(); at != nil && time.Since(*at) > probePause && (c.probe(s.node) || time.Since(*at) > maxSilence) {
			s.cancel(errLate)
		}
	}
}
