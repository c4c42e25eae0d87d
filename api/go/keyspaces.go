package parley

import (
	"context"
	"net/http"
)

// Settings are those of `parley keyspace create`. A field that is zero gets the cluster's default.
type Settings struct {
	ReplicationFactor int            `json:"replication_factor,omitempty"` // the replicas of each key
	Factors           map[string]int `json:"factors,omitempty"`            // the replicas in each data centre
	Homes             []string       `json:"homes,omitempty"`              // the centres that decide about serial keys
	Conflicts         string         `json:"conflict_rule,omitempty"`      // "siblings", or "lww" for the last writer
	Separator         string         `json:"separator,omitempty"`          // Keys that are equal up to it are sorted.
	TTLMillis         int64          `json:"ttl_ms,omitempty"`             // the expiry of puts that name none
	FeedBytes         int64          `json:"feed_bytes,omitempty"`         // the size of the log that watches read
	ReadLevel         Level          `json:"read,omitempty"`               // of reads that name none
	WriteLevel        Level          `json:"write,omitempty"`              // of writes that name none
}

// Keyspace describes a keyspace.
type Keyspace struct {
	Name string `json:"keyspace"`
	ID   string `json:"id"` // It differs for a keyspace that is made anew under the same name.
	Settings
}

func manage[T any](c *call, kind kind, method, path string, body []byte) (result T, e *Error) {
	r := &request{kind: kind, method: method, path: "/v1/" + path, body: body, timeoutName: "timeout", isGlobal: true}
	r.into = func() any { return new(T) }
	a, e := c.send(r)
	if e != nil {
		return result, e
	}
	return *a.other.(*T), nil
}

// CreateKeyspace creates a keyspace unless it exists, and returns it. It can be used at once, and
// needs a majority of the members only if it is new. The call fails with the code "exists" if the
// conflict rule, the separator or a setting that you name differs. It is always safe to repeat.
func (db *Client) CreateKeyspace(ctx context.Context, name string, settings Settings, options ...Option) (Keyspace, error) {
	return run(ctx, &db.Keyspace(name).Keys, "create_keyspace", "", forAll, options, func(c *call) (Keyspace, *Error) {
		return manage[Keyspace](c, repeatable, http.MethodPut, escape(name)+":keyspace", encode(settings))
	})
}

// Keyspaces returns the keyspaces as one node knows them, sorted by name.
func (db *Client) Keyspaces(ctx context.Context, options ...Option) ([]Keyspace, error) {
	return run(ctx, &db.Keys, "keyspaces", "", forAll, options, func(c *call) ([]Keyspace, *Error) {
		found, e := manage[struct{ Keyspaces []Keyspace }](c, reading, http.MethodGet, ":keyspaces", nil)
		return found.Keyspaces, e
	})
}

// DropKeyspace moves a keyspace to the trash, and returns those that were erased there to make room.
// It fails with the code "not_found" if there is none. After [ErrUnknown], look at Keyspaces before
// you repeat the call.
func (db *Client) DropKeyspace(ctx context.Context, name string, options ...Option) (erased []Keyspace, err error) {
	return run(ctx, &db.Keyspace(name).Keys, "drop_keyspace", "", forAll, options, func(c *call) ([]Keyspace, *Error) {
		dropped, e := manage[struct{ Erased []Keyspace }](c, once, http.MethodDelete, escape(name)+":keyspace", nil)
		return dropped.Erased, e
	})
}
