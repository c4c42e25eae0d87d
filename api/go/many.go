package parley

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"
)

// Write is an item of PutMany or Batch. It puts Value, unless Typed, Delete or Touch is set.
type Write struct {
	Key    string
	Value  []byte
	Typed  *Value // a value of any type, as a read has found it, without its expiry
	Delete bool
	Expiry Expiry

	// Only Batch takes these.
	Keyspace string // in place of the client's
	Touch    bool   // Only the expiry changes.

	// Only PutMany takes these. They mean what Replacing, WithOpID and WithRetryAge do, but the empty
	// Context is none at all, so that the key is read first.
	Context  Context
	OpID     string
	RetryAge time.Duration
}

// check refuses fields that exclude each other.
func (w Write) check() *Error {
	count := 0
	for _, isSet := range []bool{w.Value != nil, w.Typed != nil, w.Delete, w.Touch} {
		if isSet {
			count++
		}
	}
	if w.Key == "" {
		return invalid("the key is empty")
	} else if count > 1 {
		return invalid("a write takes only one of Value, Typed, Delete and Touch")
	}
	return w.Expiry.check()
}

func (w Write) fields() object {
	fields := object{}.setBytes("key", w.Key)
	if w.Typed != nil {
		fields.setValue(*w.Typed)
	} else if !w.Delete && !w.Touch {
		fields.setValue(Value{Data: w.Value})
	}
	if w.Expiry.field != "" {
		fields[w.Expiry.field] = w.Expiry.text
	}
	return fields
}

// Batch makes up to 5,000 writes, all or none. Each replaces all that its key holds, and needs a
// majority of its replicas. There is no isolation: readers may see a part of it for a while.
//
// After [ErrUnknown], repeat it with the error's OpID, or pass one of NewBatchID from the start.
func (db *Client) Batch(ctx context.Context, writes []Write, options ...Option) (Receipt, error) {
	return run(ctx, &db.Keys, "batch", "", forRequests+"WithOpID ", options, func(c *call) (Receipt, *Error) {
		r := c.request(batch, http.MethodPost, ":batch", c.cluster.config.WriteLevel)
		r.op = operation{id: c.opID, isDrawn: c.opID == ""}
		for _, w := range writes {
			if e := w.check(); e != nil {
				return Receipt{}, e
			} else if w.Context != "" || w.OpID != "" || w.RetryAge != 0 {
				return Receipt{}, invalid("a write of a batch replaces all values, and takes no Context, OpID or RetryAge")
			}
			fields := w.fields()
			fields["keyspace"], fields["delete"], fields["touch"] = cmp.Or(w.Keyspace, c.keyspace), w.Delete, w.Touch
			r.body = append(append(r.body, encode(fields)...), '\n')
		}
		a, e := c.send(r)
		if e != nil && e.Outcome == Unknown && !e.isDecided() {
			e.OpID = r.op.id
		}
		return receiptOf(a, e)
	})
}

// GetMany reads any number of keys independently, and returns a read for each, in their order. The
// timeout is for the whole call. If some fail, [Error.Items] tells which, and the others are valid.
func (k *Keys) GetMany(ctx context.Context, keys []string, options ...Option) ([]Read, error) {
	return run(ctx, k, "get_many", "", forRequests+"OrLevel AtLeastEach ", options, func(c *call) ([]Read, *Error) {
		items, held := make([]*item, len(keys)), make([][]Context, len(keys))
		for i, key := range keys {
			items[i], held[i] = &item{fields: object{}.setBytes("key", key)}, c.atLeastEach[key]
			if key == "" {
				items[i].failure = invalid("the key is empty")
			}
			if c.session != nil {
				held[i] = c.session.held(keyID(c.keyspace, key))
			}
			if atLeast := c.orEmpty(held[i]); len(atLeast) > 0 && (c.session == nil || len(atLeast) <= maxSent) {
				items[i].fields["at_least"] = joinContexts(atLeast)
			}
		}
		sent := slices.DeleteFunc(slices.Clone(items), func(it *item) bool { return it.failure != nil })
		c.sendItems(sent, reading, c.cluster.config.ReadLevel, parameter("or", c.orLevel))
		reads, failures := make([]Read, len(keys)), make([]*Error, len(keys))
		for i, it := range items {
			if c.session != nil && (len(held[i]) > maxSent || it.failure != nil && it.failure.Code == "bad_context") {
				c.key = keys[i]
				reads[i], failures[i] = c.get()
			} else if failures[i] = it.failure; it.failure == nil {
				if reads[i] = it.answer.read(); c.session != nil {
					c.session.noteRead(keyID(c.keyspace, keys[i]), held[i], it.answer.Info)
				}
			}
		}
		return reads, bulkError(failures, false)
	})
}

// PutMany makes any number of puts and deletes, and returns a receipt for each, in their order. Each
// works like Put or Delete, and may fail alone. The timeout is for the whole call.
//
// The writes of one key are made in order. Of those without a context that follow each other, only
// the last is sent, and the others get its result. If some fail, the error's outcome is Unknown
// unless nothing was written, and [Error.Items] tells the outcome of each.
func (db *Client) PutMany(ctx context.Context, writes []Write, options ...Option) ([]Receipt, error) {
	return run(ctx, &db.Keys, "put_many", "", forRequests+"ReplacingAll InMemory ", options, func(c *call) ([]Receipt, *Error) {
		rounds, items, e := c.planWrites(writes)
		if e != nil {
			return nil, e
		}
		for _, round := range rounds {
			c.writeRound(round)
		}
		receipts, failures := make([]Receipt, len(writes)), make([]*Error, len(writes))
		for i, it := range items {
			receipts[i], failures[i] = receiptOf(it.answer, it.failure)
		}
		return receipts, bulkError(failures, true)
	})
}

// planWrites returns rounds in which no key is twice, and for each write the item that decides it.
func (c *call) planWrites(writes []Write) (rounds [][]*item, items []*item, e *Error) {
	earlier := map[string][]*item{}
	for _, w := range writes {
		op, e := c.newWrite(w)
		if e != nil {
			return nil, nil, e
		} else if w.Touch || w.Keyspace != "" {
			return nil, nil, invalid("only Batch takes writes with Touch or Keyspace")
		}
		it, ofKey := &item{fields: w.fields(), write: w, op: op, replacesAll: c.replacesAll}, earlier[w.Key]
		if n := len(ofKey); n > 0 && w.Context == "" && ofKey[n-1].write.Context == "" {
			last := ofKey[n-1]
			it.replacesAll = last.replacesAll || last.write.Delete
			*last, it = *it, last
		} else {
			if n == len(rounds) {
				rounds = append(rounds, nil)
			}
			rounds[n], earlier[w.Key] = append(rounds[n], it), append(ofKey, it)
		}
		items = append(items, it)
	}
	return rounds, items, nil
}

func (c *call) writeRound(round []*item) {
	var reads, ready []*item
	readOf := map[*item]*item{}
	for _, it := range round {
		if it.op.context == "" {
			readOf[it] = &item{fields: object{"before_write": it.write.purpose(it.replacesAll)}.setBytes("key", it.write.Key)}
			reads = append(reads, readOf[it])
		}
	}
	c.sendItems(reads, reading, c.cluster.config.WriteLevel, "")
	for _, it := range round {
		if read := readOf[it]; read != nil {
			if it.failure = read.failure; it.failure != nil {
				continue
			}
			it.op.context = read.answer.Context
		}
		if ready = append(ready, it); it.write.Delete {
			it.fields["method"] = http.MethodDelete
		}
		it.fields["context"], it.fields["op_id"] = it.op.context, it.op.id
		it.fields["plain"], it.fields["marks_retries"] = it.op.isPlain(), c.marksRetries(it.op)
	}
	c.sendItems(ready, repeatable, c.cluster.config.WriteLevel, when(c.memory, "durability=memory"))
}

// bulkError returns nil if no item has failed.
func bulkError(failures []*Error, writes bool) *Error {
	var first *Error
	items, count, outcome := make([]error, len(failures)), 0, NotWritten
	for i, e := range failures {
		if items[i] = e.asError(); e != nil {
			first, count = cmp.Or(first, e), count+1
		}
		if writes && (e == nil || e.Outcome == Unknown) {
			outcome = Unknown
		}
	}
	if first == nil {
		return nil
	}
	e := refusal(first.Code, "%d of %d items have failed; the first: %s", count, len(items), first.Message)
	e.Outcome, e.Items, e.RetryAfter = outcome, items, first.RetryAfter
	return e.because(first.cause)
}
