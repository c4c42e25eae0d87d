// The adapter lets the conformance suite drive the library. tests/python/adapters.py has the other
// side of its protocol, in which each line of JSON is a call that runs by itself.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"sync"

	parley "parley.example/parley.git/api/go"
)

type object = map[string]any

// named has the clients, sessions, locks and watches by name, and what cancels a line by its id.
var named sync.Map

func main() {
	var running sync.WaitGroup
	var writing sync.Mutex
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		l := new(line)
		if err := in.Decode(l); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			log.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		named.Store(l.ID, cancel)
		running.Go(func() {
			result, err := l.run(ctx)
			named.Delete(l.ID)
			answer := object{"id": l.ID, "ok": result}
			if err != nil {
				answer = object{"id": l.ID, "error": errorJSON(err)}
			} else if result == nil {
				answer["ok"] = object{}
			}
			writing.Lock()
			defer writing.Unlock()
			if err := out.Encode(answer); err != nil {
				log.Fatal(err)
			}
		})
	}
	for _, value := range named.Range {
		if db, isClient := value.(*client); isClient {
			db.Close()
		}
	}
	running.Wait()
}

// kinds has the names of Python's classes, the most specific first.
var kinds = []struct {
	name string
	kind error
}{
	{"LockLost", parley.ErrLockLost}, {"OutcomeUnknown", parley.ErrUnknown},
	{"Overloaded", parley.ErrOverloaded}, {"Unavailable", parley.ErrUnavailable},
	{"ConditionFailed", parley.ErrConditionFailed}, {"Conflict", parley.ErrConflict},
	{"InvalidArgument", parley.ErrInvalid}, {"AccessDenied", parley.ErrDenied},
	{"NotWritten", parley.ErrNotWritten},
}

func errorJSON(err error) object {
	e, isOurs := errors.AsType[*parley.Error](err)
	if !isOurs {
		return object{"kind": "Other", "message": err.Error()}
	}
	out := object{"kind": "BulkError", "outcome": e.Outcome, "code": e.Code, "message": e.Error(), "values": dataOf(e.Values)}
	if e.OpID != "" {
		out["op_id"], out["context"] = e.OpID, e.Context
	}
	for _, one := range kinds {
		if e.Items == nil && errors.Is(err, one.kind) {
			out["kind"] = one.name
			break
		}
	}
	return out
}
