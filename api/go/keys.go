package parley

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
)

// Get reads a key, and returns its values with their context. An absent key is no error.
func (k *Keys) Get(ctx context.Context, key string, options ...Option) (Read, error) {
	return run(ctx, k, "get", key, forKey, options, (*call).get)
}

func (c *call) get() (Read, *Error) {
	a, e := c.afterSession(coversSent, func(atLeast []Context) (*answer, *Error) {
		return c.read(c.cluster.config.ReadLevel, c.orEmpty(atLeast))
	})
	if e != nil {
		return Read{}, e
	}
	return a.read(), nil
}

// orEmpty makes a node take OrLevel in a session as it will once the key has a context.
func (c *call) orEmpty(atLeast []Context) []Context {
	if len(atLeast) == 0 && c.session != nil && c.orLevel != "" {
		return []Context{NoContext}
	}
	return atLeast
}

func (c *call) read(level Level, atLeast []Context) (*answer, *Error) {
	r := c.keyRequest(reading, http.MethodGet, level, atLeast)
	if len(atLeast) == 0 {
		r.query += parameter("or", c.orLevel)
	}
	a, e := c.send(r)
	if e == nil && a.isCut {
		r.query += "&format=json"
		return c.send(r)
	}
	return a, e
}

// Put writes a value, and returns once the level is met. It keeps no reference to the value.
//
// Without [Replacing] it reads the key first, and replaces the value that is there. Siblings then
// give [ErrConflict], unless you pass [ReplacingAll]. After [ErrUnknown], the [Error] tells how to
// repeat the call.
func (k *Keys) Put(ctx context.Context, key string, value []byte, options ...Option) (Receipt, error) {
	return run(ctx, k, "put", key, forPut, options, func(c *call) (Receipt, *Error) {
		return c.write(Write{Value: value, Expiry: c.expiry})
	})
}

// PutValue is [Keys.Put] for a value of any type, such as a hash that a read has found. It ignores
// the value's version and expiry.
func (k *Keys) PutValue(ctx context.Context, key string, value Value, options ...Option) (Receipt, error) {
	return run(ctx, k, "put", key, forPut, options, func(c *call) (Receipt, *Error) {
		return c.write(Write{Typed: &value, Expiry: c.expiry})
	})
}

// Delete deletes the values that a read finds, or those of [Replacing]. What others write meanwhile
// stays, and an absent key is no error. After [ErrUnknown], the [Error] tells how to repeat the call.
func (k *Keys) Delete(ctx context.Context, key string, options ...Option) (Receipt, error) {
	return run(ctx, k, "delete", key, forDelete, options, func(c *call) (Receipt, *Error) {
		return c.write(Write{Delete: true})
	})
}

func (c *call) write(w Write) (Receipt, *Error) {
	w.Key, w.Context, w.OpID, w.RetryAge = c.key, c.context, c.opID, c.retryAge
	op, e := c.newWrite(w)
	switch {
	case e != nil:
		return Receipt{}, e
	case w.Context != "" && c.replacesAll:
		return Receipt{}, invalid("give Replacing or ReplacingAll, not both")
	case w.Context != "":
		return receiptOf(c.replace(w, op))
	case w.Delete || c.replacesAll:
		defer c.cluster.gates.enter(c, c.allowed*3/4, false)()
	}
	// A node could read for the write, but then a late retry would replace what others wrote since.
	return receiptOf(c.afterSession(coversSent, func(atLeast []Context) (*answer, *Error) {
		seen := &answer{Context: NoContext}
		if latestStamped(atLeast) == nil { // Otherwise the last writer wins, and needs no read.
			if seen, e = c.readBefore(w.purpose(c.replacesAll), atLeast); e != nil {
				return nil, e
			}
		}
		op.context = seen.Context
		a, e := c.sendWrite(w, op, atLeast)
		if e == nil {
			a.addMarks(seen.Info)
		}
		return a, e
	}))
}

func (w Write) purpose(replacesAll bool) string {
	if w.Delete {
		return "delete"
	} else if replacesAll {
		return "replace"
	}
	return "put"
}

func (i *Info) addMarks(of Info) {
	i.Degraded, i.Partial = i.Degraded || of.Degraded, i.Partial || of.Partial
}

func receiptOf(a *answer, e *Error) (Receipt, *Error) {
	if e != nil {
		return Receipt{}, e
	}
	return a.Receipt, nil
}

func (c *call) readBefore(purpose string, atLeast []Context) (*answer, *Error) {
	r := c.keyRequest(reading, http.MethodGet, c.cluster.config.WriteLevel, atLeast)
	r.query += "&before_write=" + purpose
	return c.send(r)
}

// replace sends a write that has its context.
func (c *call) replace(w Write, op operation) (*answer, *Error) {
	replaced := []Context{op.context}
	if !op.isDrawn {
		replaced = nil // The answer to a repeated write may name that write alone.
	}
	return c.writeInSession(replaced, func(held []Context) (*answer, *Error) { return c.sendWrite(w, op, held) })
}

func (c *call) sendWrite(w Write, op operation, atLeast []Context) (*answer, *Error) {
	const maxHeaderContext = 3072 // A longer one may not pass a proxy.
	r := c.request(repeatable, http.MethodPut, "/"+escape(c.key), c.cluster.config.WriteLevel)
	r.query += when(c.memory, "durability=memory") + when(op.isPlain(), "plain") + parameter(w.Expiry.field, w.Expiry.text)
	r.op, r.atLeast = op, joinContexts(latestStamped(atLeast))
	switch {
	case w.Delete:
		r.method, r.body = http.MethodDelete, encode(object{"context": op.context})
	case w.Typed != nil || len(op.context) > maxHeaderContext:
		value := cmp.Or(w.Typed, &Value{Data: w.Value})
		r.query, r.body = r.query+"&format=json", encode(object{"context": op.context}.setValue(*value))
	default:
		// An attempt that is given up may still be writing when the caller reuses the slice.
		r.contextHeader, r.body = op.context, slices.Clone(w.Value)
	}
	a, e := c.send(r)
	return a, c.offerRepeat(e, r.op)
}

// ErrDelete is what the function of Update returns to delete the key. No call fails with it.
var ErrDelete = errors.New("parley: delete the key")

// Update reads a key, and replaces its values by what merge makes of them. It calls merge at most
// once, with no values for an absent key. If merge fails, nothing is written, and the error wraps
// that of merge.
//
// This is no transaction: what others write meanwhile stays as a sibling, or is lost where the last
// writer wins. The timeout begins when fewer than eight other updates of this client work on the
// key. After [ErrConflict], too many others have written since the read, so call it again. A hash,
// set or CRDT gives [ErrInvalid].
func (k *Keys) Update(ctx context.Context, key string, merge func(values [][]byte) ([]byte, error), options ...Option) (Receipt, error) {
	return run(ctx, k, "update", key, forKey+"WithExpiry ", options, func(c *call) (Receipt, *Error) {
		defer c.cluster.gates.enter(c, c.timeout, true)()
		c.restart()
		seen, e := c.afterSession(coversSent, func(atLeast []Context) (*answer, *Error) { return c.readBefore("update", atLeast) })
		if e != nil {
			return Receipt{}, e
		}
		values := make([][]byte, len(seen.Values))
		for i, value := range seen.Values {
			if values[i] = value.Data; value.Type != "string" {
				return Receipt{}, invalid("Update is for plain values: change a %s by commands", value.Type)
			}
		}
		value, err := merge(values)
		w := Write{Key: key, Value: value, Context: cmp.Or(seen.Context, NoContext), Expiry: c.expiry}
		if errors.Is(err, ErrDelete) {
			w.Delete, w.Value, w.Expiry = true, nil, Expiry{}
		} else if err != nil {
			return Receipt{}, refusal("merge_failed", "the merge has failed: %v", err).because(err)
		}
		op, _ := c.newWrite(w)
		receipt, e := receiptOf(c.replace(w, op))
		receipt.addMarks(seen.Info)
		return receipt, e
	})
}

// Expire gives the key's values another expiry, and returns false if there are none. A time in the
// past deletes them. After [ErrUnknown], a repetition is a second write.
func (k *Keys) Expire(ctx context.Context, key string, expiry Expiry, options ...Option) (found bool, err error) {
	return run(ctx, k, "expire", key, forQuery, options, func(c *call) (bool, *Error) {
		if e := expiry.check(); e != nil {
			return false, e
		}
		a, e := c.afterSession(keepsSent, func(atLeast []Context) (*answer, *Error) {
			r := c.keyRequest(once, http.MethodPatch, c.cluster.config.WriteLevel, atLeast)
			r.query += parameter(expiry.field, expiry.text)
			return c.send(r)
		})
		if e == nil && c.receipt != nil {
			*c.receipt = a.Receipt
		}
		return e == nil && (a.Found == nil || *a.Found), e
	})
}
