package main

import (
	"bytes"
	"encoding/hex"
	"iter"
	"maps"
	"slices"
	"strconv"
	"time"

	parley "parley.example/parley.git/api/go"
)

// data is bytes, which the protocol writes in hex.
type data string

func (d data) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, []byte(d)), nil }

func (d *data) UnmarshalText(text []byte) error {
	decoded, err := hex.DecodeString(string(text))
	*d = data(decoded)
	return err
}

// number has 64 bits, so the protocol writes it as a string.
type number int64

func (n *number) UnmarshalText(text []byte) error {
	value, err := strconv.ParseInt(string(text), 10, 64)
	*n = number(value)
	return err
}

type millis int64

func (m millis) duration() time.Duration { return time.Duration(m) * time.Millisecond }

// A line has the fields of all calls.
type line struct {
	ID, Target                          int64
	Call, On, As, Name, Token, Position string
	Endpoints                           []string
	Keyspace, DC, Password, Version     string
	Conflicts, Separator                string
	Discover                            *bool
	Replace, Absent, Reverse            bool
	Level                               parley.Level
	Context                             *parley.Context
	Key, Prefix                         data
	Value, Start, Stop                  *data
	Keys, Members, Remove               []data
	Commands                            [][]data
	Set                                 map[data]data
	Add                                 map[data]number
	By, Fence                           number
	Count, RF                           int
	Limit                               *int
	Items                               []item

	CAFile      string       `json:"ca_file"`
	ServerName  string       `json:"server_name"`
	MaxInFlight int          `json:"max_in_flight"`
	OrLevel     parley.Level `json:"or_level"`
	OpID        string       `json:"op_id"`
	PageSize    int          `json:"page_size"`
	Timeout     millis       `json:"timeout_ms"`
	Expiry      millis       `json:"expiry_ms"`
	TTL         millis       `json:"ttl_ms"`
	Wait        *millis      `json:"wait_ms"`
	RetryAge    *millis      `json:"retry_age_ms"`
}

type item struct {
	Key      data
	Value    *data
	Context  *parley.Context
	Keyspace string
}

func valueOf[T any](pointer *T) (value T) {
	if pointer != nil {
		value = *pointer
	}
	return value
}

func (l *line) options() (options []parley.Option) {
	for _, one := range []struct {
		isGiven bool
		option  parley.Option
	}{
		{l.Timeout != 0, parley.WithTimeout(l.Timeout.duration())},
		{l.Level != "", parley.WithLevel(l.Level)},
		{l.OrLevel != "", parley.OrLevel(l.OrLevel)},
		{l.Context != nil, parley.Replacing(valueOf(l.Context))},
		{l.Replace, parley.ReplacingAll()},
		{l.OpID != "", parley.WithOpID(l.OpID)},
		{l.RetryAge != nil, parley.WithRetryAge(valueOf(l.RetryAge).duration())},
		{l.Expiry != 0 && l.Call != "expire", parley.WithExpiry(parley.After(l.Expiry.duration()))},
		{l.Start != nil, parley.From(string(valueOf(l.Start)))},
		{l.Stop != nil, parley.To(string(valueOf(l.Stop)))},
		{l.Reverse, parley.Reverse()},
		{l.Limit != nil, parley.Limit(valueOf(l.Limit))},
		{l.PageSize != 0, parley.PageSize(l.PageSize)},
		{l.Position != "", parley.Resume(l.Position)},
		{l.TTL != 0, parley.WithLease(l.TTL.duration())},
		{l.Wait != nil, parley.WithWait(valueOf(l.Wait).duration())},
	} {
		if one.isGiven {
			options = append(options, one.option)
		}
	}
	return options
}

func each[From, To any](list []From, convert func(From) To) []To {
	out := make([]To, len(list))
	for i, one := range list {
		out[i] = convert(one)
	}
	return out
}

func texts(list []data) []string { return each(list, func(one data) string { return string(one) }) }

func (l *line) commands() []parley.Command {
	return each(l.Commands, func(words []data) parley.Command {
		return each(words, func(word data) any { return string(word) })
	})
}

func (l *line) writes() []parley.Write {
	return each(l.Items, func(one item) parley.Write {
		w := parley.Write{Key: string(one.Key), Keyspace: one.Keyspace, Delete: one.Value == nil, Context: valueOf(one.Context)}
		if one.Value != nil {
			w.Value = []byte(*one.Value)
		}
		return w
	})
}

func (l *line) changes() parley.Changes {
	changes := parley.Changes{Remove: texts(l.Remove), Set: map[string]string{}, Add: map[string]int64{}}
	for field, value := range l.Set {
		changes.Set[string(field)] = string(value)
	}
	for field, by := range l.Add {
		changes.Add[string(field)] = int64(by)
	}
	return changes
}

func (l *line) merge(values [][]byte) ([]byte, error) {
	if l.Value == nil {
		return nil, parley.ErrDelete
	}
	joined := bytes.Join(slices.SortedFunc(slices.Values(values), bytes.Compare), nil)
	return append(joined, *l.Value...), nil
}

func dataOf(values []parley.Value) []data {
	return each(values, func(value parley.Value) data { return data(value.Data) })
}

func readJSON(read parley.Read) object {
	versions := each(read.Values, func(value parley.Value) string { return value.Version })
	return object{"values": dataOf(read.Values), "versions": versions, "context": read.Context, "is_degraded": read.Degraded, "dc": read.DC}
}

func receiptJSON(r parley.Receipt, err error) (object, error) {
	states := each(r.Replicas, func(replica parley.Replica) string { return replica.State })
	return object{"version": r.Version, "context": r.Context, "is_degraded": r.Degraded, "dc": r.DC, "replicas": states}, err
}

func numberJSON(n int64, err error) (object, error) {
	return object{"number": strconv.FormatInt(n, 10)}, err
}

func appliedJSON(applied parley.Applied, err error) (object, error) {
	return object{"replies": replyJSON(applied.Replies)}, err
}

func replyJSON(reply any) any {
	switch reply := reply.(type) {
	case int64:
		return object{"number": strconv.FormatInt(reply, 10)}
	case string:
		return object{"bytes": data(reply)}
	case parley.ErrorReply:
		return object{"error": reply}
	case []any:
		return each(reply, replyJSON)
	case map[string]any:
		names := slices.Sorted(maps.Keys(reply))
		return each(names, func(name string) any { return replyJSON([]any{name, reply[name]}) })
	}
	return nil
}

func rowsJSON(rows iter.Seq2[parley.Row, error]) (object, error) {
	var all []object
	for row, err := range rows {
		if err != nil {
			return nil, err
		}
		all = append(all, object{"key": data(row.Key), "values": dataOf(row.Values)})
	}
	return object{"rows": all}, nil
}
