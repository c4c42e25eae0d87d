package parley

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// longTimeout is for what has to succeed, however busy the machine is.
const longTimeout = 30 * time.Second

var background = context.Background()

// A mock is a node on loopback that lists its peers, and leaves other requests to its handler.
type mock struct {
	address, dc string
	peers       []*mock
	isFrozen    atomic.Bool
	greetings   atomic.Int64
	clockLag    time.Duration

	mutex    sync.Mutex
	requests []received // apart from greetings
}

type received struct {
	*http.Request
	body string
}

type handler func(http.ResponseWriter, received)

// mocks returns a client that asks a new node for each handler, in their order.
func mocks(t *testing.T, config Config, handlers ...handler) (*Client, []*mock) {
	nodes := make([]*mock, len(handlers))
	for i, handle := range handlers {
		nodes[i] = newMock(t, handle)
		config.Endpoints = append(config.Endpoints, nodes[i].address)
	}
	return open(t, config), nodes
}

func open(t *testing.T, config Config) *Client {
	config.Timeout = cmp.Or(config.Timeout, longTimeout)
	db := must(Open(config))
	t.Cleanup(func() { db.Close() })
	return db
}

func newMock(t *testing.T, handle handler) *mock {
	return startMock(t, handle, (*httptest.Server).Start)
}

func startMock(t *testing.T, handle handler, start func(*httptest.Server)) *mock {
	m := new(mock)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Parley-Time", strconv.FormatInt(time.Now().Add(-m.clockLag).UnixMilli(), 10))
		serve, isFrozen := m.list, m.isFrozen.Load()
		if !strings.HasSuffix(r.URL.Path, ":nodes") {
			m.mutex.Lock()
			m.requests, serve = append(m.requests, received{r, string(body)}), handle
			m.mutex.Unlock()
		} else {
			m.greetings.Add(1)
		}
		if isFrozen {
			serve = silent
		}
		serve(w, received{r, string(body)})
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	start(server)
	t.Cleanup(server.Close)
	m.address = server.Listener.Addr().String()
	return m
}

func (m *mock) list(w http.ResponseWriter, _ received) {
	nodes := []object{}
	for _, peer := range m.peers {
		nodes = append(nodes, object{"id": "id of " + peer.address, "address": peer.address})
	}
	w.Write(encode(object{"dc": m.dc, "self": "id of " + m.address, "nodes": nodes}))
}

func (m *mock) seen() []received {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return slices.Clip(m.requests)
}

func answering(status int, body string) handler {
	return func(w http.ResponseWriter, _ received) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func refusing(status int, code string) handler {
	return answering(status, `{"outcome":"not_written","error":{"code":"`+code+`","message":"no"}}`)
}

// healthy answers any call on one key with a success.
var healthy = answering(200, `{"outcome":"ok","replies":[1]}`)

func silent(_ http.ResponseWriter, r received) { <-r.Context().Done() }

func breaking(http.ResponseWriter, received) { panic(http.ErrAbortHandler) }

// held answers once the channel is closed.
func held(until <-chan struct{}, then handler) handler {
	return func(w http.ResponseWriter, r received) {
		select {
		case <-until:
			then(w, r)
		case <-r.Context().Done():
		}
	}
}

// inTurn uses each handler for one request, and the last for all further ones.
func inTurn(handlers ...handler) handler {
	var count atomic.Int64
	return func(w http.ResponseWriter, r received) {
		if n := int(count.Add(1)); n < len(handlers) {
			handlers[n-1](w, r)
		} else {
			handlers[len(handlers)-1](w, r)
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %#v, want %#v", got, want)
	}
}

// failsWith checks that err matches each of the kinds, and exactly one outcome.
func failsWith(t *testing.T, err error, kinds ...error) *Error {
	t.Helper()
	e, isError := errors.AsType[*Error](err)
	if !isError || e.Is(ErrUnknown) == e.Is(ErrNotWritten) {
		t.Fatalf("got %v, want an *Error with one outcome", err)
	}
	for _, kind := range kinds {
		if !errors.Is(err, kind) {
			t.Fatalf("got %v, want %v", err, kind)
		}
	}
	return e
}

func contains(t *testing.T, whole any, part string) {
	t.Helper()
	if text := fmt.Sprint(whole); !strings.Contains(text, part) {
		t.Fatalf("%q lacks %q", text, part)
	}
}

func eventually(t *testing.T, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(longTimeout); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the condition never held")
		}
	}
}

// started runs a call on a goroutine, and returns what waits for its error.
func started(call func() error) func() error {
	result := make(chan error, 1)
	go func() { result <- call() }()
	return func() error { return <-result }
}
