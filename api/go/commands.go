package parley

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"unicode/utf8"
)

// Command is a name and its arguments without the key, as in Command{"HSET", "name", "Ann"}. Each
// word is a string, a []byte, an integer or a floating-point number.
type Command []any

// ErrorReply is the reply of a command that has failed, and has written nothing.
type ErrorReply string

// Applied is the result of a list of commands.
type Applied struct {
	// Replies has one for each command: nil, an int64, a string of any bytes, an ErrorReply, or a
	// []any or map[string]any of such.
	Replies []any
	Changed bool // The commands have changed the key.
	Receipt Receipt
}

// Apply runs commands on a key as one atomic step. A command that fails replies with an
// [ErrorReply], and the others still run. A condition among them that fails gives
// [ErrConditionFailed]. Commands that write need a majority of the replicas, unless they update a CRDT.
//
// After [ErrUnknown], all commands take effect or none. Repeating the call is safe only with the
// same [WithOpID] from the first call on, and never for an update of a CRDT.
func (k *Keys) Apply(ctx context.Context, key string, commands []Command, options ...Option) (Applied, error) {
	return run(ctx, k, "apply", key, forCommands, options, func(c *call) (Applied, *Error) { return c.apply(command, commands...) })
}

// Query is [Keys.Apply] for commands that only read, and refuses others with [ErrInvalid].
func (k *Keys) Query(ctx context.Context, key string, commands []Command, options ...Option) (Applied, error) {
	return run(ctx, k, "query", key, forQuery, options, func(c *call) (Applied, *Error) { return c.apply(reading, commands...) })
}

var crdtUpdates = map[string]bool{"ADD": true, "ADDMEMBER": true, "REMOVEMEMBER": true, "SETFIELD": true, "ADDTOFIELD": true, "REMOVEFIELD": true}

// encodeCommands also returns whether one of them updates a CRDT.
func encodeCommands(commands []Command) (body []byte, updatesCRDT bool, e *Error) {
	if len(commands) == 0 {
		return nil, false, invalid("the call needs a command")
	}
	lists := make([][]any, len(commands))
	for i, words := range commands {
		for j, word := range words {
			var text string
			switch word := word.(type) {
			case string:
				text = word
			case []byte:
				text = string(word)
			case int, int8, int16, int32, int64, uint, uint8, uint16, uint32, uint64, float32, float64:
				text = fmt.Sprint(word)
			default:
				return nil, false, invalid("a word of a command cannot be a %T", word)
			}
			updatesCRDT = updatesCRDT || j == 0 && crdtUpdates[strings.ToUpper(text)]
			if lists[i] = append(lists[i], text); !utf8.ValidString(text) {
				lists[i][j] = object{"base64": []byte(text)}
			}
		}
	}
	return encode(object{"commands": lists}), updatesCRDT, nil
}

// apply takes the kind `reading` or `command`, and finds out by itself whether the latter is `once`.
func (c *call) apply(kind kind, commands ...Command) (Applied, *Error) {
	body, updatesCRDT, e := encodeCommands(commands)
	if e != nil {
		return Applied{}, e
	}
	level, effect := c.cluster.config.WriteLevel, coversSent
	if kind == reading {
		level = c.cluster.config.ReadLevel
	} else if updatesCRDT {
		kind = once
	} else {
		effect = keepsSent
	}
	a, e := c.afterSession(effect, func(atLeast []Context) (*answer, *Error) {
		if c.session != nil && kind != reading && len(atLeast) == 0 {
			atLeast = []Context{NoContext} // An update that changes nothing then tells what it has found.
		}
		r := c.keyRequest(kind, http.MethodPost, level, atLeast)
		r.query += "&tagged" + when(kind == reading, "read_only") + when(c.expiry.text == "never", "ttl=never")
		r.body, r.op = body, operation{id: c.opID, isDrawn: kind == command && c.opID == ""}
		if !c.firstSent.IsZero() {
			r.op.firstSentMs = c.firstSent.UnixMilli()
		}
		a, e := c.send(r)
		if e != nil && e.Outcome == NotWritten && e.answer != nil && e.answer.Replies != nil {
			return e.answer, nil // All replies are errors.
		} else if e != nil && e.Outcome == Unknown && kind == command && !e.isDecided() {
			e.OpID = c.opID
		}
		return a, e
	})
	if e != nil {
		return Applied{}, e
	}
	if len(a.Replies) != len(commands) {
		return Applied{}, (&request{kind: kind}).unanswered("the node's replies do not fit the commands")
	}
	if c.receipt != nil {
		*c.receipt = a.Receipt
	}
	return Applied{a.Replies, a.Changed, a.Receipt}, nil
}

// applyAll is apply for calls in which an error reply is an error of the call.
func (c *call) applyAll(kind kind, commands ...Command) (Applied, *Error) {
	applied, e := c.apply(kind, commands...)
	for _, reply := range applied.Replies {
		if text, isError := reply.(ErrorReply); isError && applied.Changed {
			return applied, unknown("a command has failed, but others have changed the key: %s", text)
		} else if isError && strings.HasPrefix(string(text), "CONFLICT ") {
			return applied, refusal("conflict", "%s", text[len("CONFLICT "):])
		} else if isError && strings.HasPrefix(string(text), "WRONGTYPE Operation against") {
			return applied, invalid("WRONGTYPE the key holds another type, which Get tells: a counter of Increment is read by Get, " +
				"one of Add by Total, a set of AddMembers by Members, and a map of SetFields by Fields")
		} else if isError {
			return applied, invalid("%s", strings.TrimPrefix(string(text), "ERR "))
		}
	}
	return applied, e
}

// lastReply runs commands, and returns the last reply.
func lastReply[T any](c *call, kind kind, commands ...Command) (reply T, e *Error) {
	applied, e := c.applyAll(kind, commands...)
	if e != nil {
		return reply, e
	}
	reply, fits := applied.Replies[len(commands)-1].(T)
	if !fits {
		e = (&request{kind: kind}).unanswered(fmt.Sprintf("the node has replied with no %T", reply))
	}
	return reply, e
}

// Condition says when a write takes place. At least one field has to be set, and all must hold.
type Condition struct {
	Absent  bool   // The key has no value.
	Version string // The key has exactly this version, or these with commas between them.
	Fence   int64  // No higher token of a lock has written the key, which then records this one.
}

func (c *call) writeIf(condition Condition, write Command) (Receipt, *Error) {
	var commands []Command
	if condition.Fence != 0 {
		commands = append(commands, Command{"FENCE", condition.Fence})
	}
	if condition.Absent {
		commands = append(commands, Command{"IFABSENT"})
	}
	if condition.Version != "" {
		commands = append(commands, Command{"IFVERSION", condition.Version})
	}
	if commands == nil {
		return Receipt{}, invalid("the condition is empty: set Absent, Version or Fence")
	}
	applied, e := c.applyAll(command, append(commands, write)...)
	return applied.Receipt, e
}

// PutIf replaces all that the key holds if the condition holds, and otherwise fails with
// [ErrConditionFailed] and the key's values. It needs a majority, and is repeated like [Keys.Apply].
func (k *Keys) PutIf(ctx context.Context, key string, value []byte, condition Condition, options ...Option) (Receipt, error) {
	return run(ctx, k, "put_if", key, forCommands+"WithExpiry ", options, func(c *call) (Receipt, *Error) {
		return c.writeIf(condition, append(Command{"PUT", value}, c.expiry.words...))
	})
}

// DeleteIf deletes all that the key holds if the condition holds, as [Keys.PutIf] replaces it.
func (k *Keys) DeleteIf(ctx context.Context, key string, condition Condition, options ...Option) (Receipt, error) {
	return run(ctx, k, "delete_if", key, forCommands, options, func(c *call) (Receipt, *Error) {
		return c.writeIf(condition, Command{"DELETE"})
	})
}

// Increment adds to an exact counter, and returns its new value. An absent key counts as 0, and
// only then gets the expiry. A value that is no integer, or would overflow, gives [ErrInvalid]. It
// needs a majority, and is repeated like [Keys.Apply].
func (k *Keys) Increment(ctx context.Context, key string, by int64, options ...Option) (int64, error) {
	return run(ctx, k, "increment", key, forCommands+"WithExpiry ", options, func(c *call) (int64, *Error) {
		var commands []Command
		if c.expiry.words != nil {
			// After a time in the past the key is still absent, and INCRBY would create it for ever.
			commands = []Command{append(Command{"SET", 0, "NX"}, c.expiry.words...), {"SET", 0, "NX", "PX", 1}}
		}
		return lastReply[int64](c, command, append(commands, Command{"INCRBY", by})...)
	})
}

// IDs returns the first of up to 65,536 consecutive ids, which nobody else gets. It needs a majority
// for the key "id:" + sequence. After [ErrUnknown], another call is safe, but may leave a gap.
func (db *Client) IDs(ctx context.Context, sequence string, count int, options ...Option) (first int64, err error) {
	return run(ctx, &db.Keys, "ids", "id:"+sequence, forCommands, options, func(c *call) (int64, *Error) {
		return lastReply[int64](c, command, Command{"IDS", count})
	})
}
