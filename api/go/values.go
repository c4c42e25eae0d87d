package parley

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"
)

// Context stands for the versions that a read has seen or a write has made. It is opaque text,
// which may be stored, or passed to another process.
type Context string

// NoContext is the context of a key that was never written.
const NoContext Context = "none"

// UnmarshalText reads the empty context of a node's answer as [NoContext].
func (c *Context) UnmarshalText(text []byte) error {
	*c = cmp.Or(Context(text), NoContext)
	return nil
}

// UnmarshalJSON reads a level that is a name or a number.
func (l *Level) UnmarshalJSON(text []byte) error {
	if string(text) != "null" {
		*l = Level(strings.Trim(string(text), `"`))
	}
	return nil
}

// Info is what reads and receipts have in common.
type Info struct {
	Context  Context    // what the call has seen or written, for Replacing and AtLeast
	Level    Level      // the level that was met
	DC       string     // the data centre that has answered, if the cluster has centres
	Degraded bool       // The level was lowered, or the state may be older than AtLeast or the session.
	Partial  bool       // It is degraded, and Context does not stand in for the earlier contexts.
	Trace    []TraceRow // only after WithTrace
}

// TraceRow is one question of a node to another.
type TraceRow struct {
	Node, Address, What, Outcome string
	SentMicros                   int64  `json:"sent_us"`     // since the start of the request
	AnsweredMicros               *int64 `json:"answered_us"` // nil if there was no answer yet
}

// Receipt tells what has become of a write.
type Receipt struct {
	Info
	Version     string    // of the new value
	Required    int       // how many replicas the level needs
	Replicas    []Replica // their states at the time of the answer
	HintHolders []string  `json:"hint_holders"` // the nodes that keep the write for others
}

// Replica is a node that is to have a write.
type Replica struct {
	Node, Address, DC string
	State             string // "durable", "memory", "pending", "hinted", "failed" or "no_answer"
	HintHolder        string `json:"hint_holder"` // the node that will deliver a hinted write
}

// Value is one value of a key. Its type says which of Data, Members and Fields it has.
type Value struct {
	Type      string              // "string", "hash", "set", "counter", "crdt-set" or "crdt-map"
	Data      []byte              // of a string, or the total of a counter in decimal digits
	Members   []string            // of either kind of set
	Fields    map[string]string   // of a hash or map
	Siblings  map[string][]string // all values of those fields of a map that have concurrent ones
	Version   string              // names the write that has made it
	ExpiresAt time.Time           // by the cluster's clock, and zero if it never does
	TTL       time.Duration       // the time that was left until then when it was read
}

// Read is what a get has found.
type Read struct {
	Info
	Values   []Value // none for an absent key, and several for siblings
	FromHint bool    // No replica has answered a read at Any, so the values come from hints.

	// These count replicas. Nodes leave them out of most answers unless you pass WithTrace.
	Required, Asked, Answered, Agreed, Repaired int
}

// Found tells whether the key has a value.
func (r Read) Found() bool { return len(r.Values) > 0 }

// Value returns the bytes of the key's value, which are nil only if the key is absent. It fails
// with [ErrConflict] for siblings, and with [ErrInvalid] for a hash, set or map.
func (r Read) Value() ([]byte, error) {
	switch {
	case len(r.Values) == 0:
		return nil, nil
	case len(r.Values) > 1:
		return nil, refusal("conflict", "the key has %d siblings: merge them with Update", len(r.Values))
	case r.Values[0].Data == nil:
		return nil, invalid("the key holds a %s: look at Values", r.Values[0].Type)
	}
	return r.Values[0].Data, nil
}

// Unchanged returns the condition that the key is still as this read has found it.
func (r Read) Unchanged() Condition {
	versions := make([]string, len(r.Values))
	for i, value := range r.Values {
		versions[i] = value.Version
	}
	return Condition{Absent: !r.Found(), Version: strings.Join(versions, ",")}
}

// SortableInt returns 20 digits for a key, which sort as the numbers do, as in the other libraries.
func SortableInt(n int64) string {
	if n < 0 {
		return fmt.Sprintf("-%020d", uint64(n))
	}
	return fmt.Sprintf("%020d", n)
}

// SortableTime returns text for a key, in UTC to the millisecond, which sorts as the times do.
func SortableTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// recoded returns a copy in which each string has passed through code.
func (v Value) recoded(code func(string) string) Value {
	each := func(list []string) []string {
		out := make([]string, len(list))
		for i, text := range list {
			out[i] = code(text)
		}
		return out
	}
	old := v
	switch {
	case v.Members != nil:
		v.Members = each(v.Members)
	case v.Fields != nil:
		v.Fields, v.Siblings = map[string]string{}, map[string][]string{}
		for field, text := range old.Fields {
			v.Fields[code(field)] = code(text)
		}
		for field, list := range old.Siblings {
			v.Siblings[code(field)] = each(list)
		}
	default:
		v.Data = []byte(code(string(v.Data)))
	}
	return v
}

// An object is JSON that is sent.
type object map[string]any

// setBytes sets the field name, or name_base64 for bytes that JSON cannot hold.
func (o object) setBytes(name, bytes string) object {
	if utf8.ValidString(bytes) {
		o[name] = bytes
	} else {
		o[name+"_base64"] = []byte(bytes)
	}
	return o
}

func (o object) setValue(v Value) object {
	if v.Type == "counter" {
		o["type"], o["value"] = v.Type, string(v.Data)
		return o
	}
	v = v.recoded(func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) })
	o["type"], o["value_base64"] = cmp.Or(v.Type, "string"), string(v.Data)
	if v.Members != nil {
		o["value_base64"] = v.Members
	} else if v.Fields != nil {
		o["value_base64"] = v.Fields
	}
	if len(v.Siblings) > 0 {
		o["siblings"] = v.Siblings
	}
	return o
}

// encode is for what the library has built of strings, numbers and lists, and so cannot fail.
func encode(value any) []byte {
	text, _ := json.Marshal(value)
	return text
}
