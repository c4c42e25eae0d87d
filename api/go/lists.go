package parley

import (
	"cmp"
	"encoding/json"
	"net/http"
	"sync"
	"time"
)

const (
	maxListItems = 256
	maxListBytes = 2 << 20
	maxLists     = 4 // that one call has under way
)

// An item is one request in a list. In the end it has an answer or a failure.
type item struct {
	fields      object
	write       Write
	op          operation
	replacesAll bool
	tally
	answer  *answer
	failure *Error
}

// sendItems sends items with different keys, or reads, in as many lists as they need.
func (c *call) sendItems(items []*item, kind kind, level Level, query string) {
	var running sync.WaitGroup
	places := make(chan struct{}, maxLists)
	for len(items) > 0 {
		count, size := 1, len(encode(items[0].fields))
		for ; count < len(items) && count < maxListItems; count++ {
			if size += len(encode(items[count].fields)); size > maxListBytes {
				break
			}
		}
		r := c.request(kind, http.MethodPost, "", level)
		r.query, r.timeoutName = r.query+query, "total_timeout"
		l := &list{r, items[:count]}
		items = items[count:]
		places <- struct{}{}
		running.Go(func() {
			l.send(c)
			<-places
		})
	}
	running.Wait()
}

// A list is a request whose items are settled one by one. Each attempt has those that are pending.
type list struct {
	*request
	pending []*item
}

func (l *list) send(c *call) {
	all := l.pending
	l.makeBody, l.review = l.encode, l.settle
	// A node has room for only so many answers, and says "overloaded" for the rest.
	c.cluster.spend(1, 0)
	for pause := 10 * time.Millisecond; ; {
		before := len(l.pending)
		_, e := c.sendAgain(l.request)
		if e == nil || len(l.pending) == 0 || e.Code != "overloaded" {
			break
		}
		if len(l.pending) == before {
			pause = min(2*pause, 500*time.Millisecond)
			if !c.pause(max(pause, e.RetryAfter)) || !c.cluster.spend(0, 1) {
				break
			}
		}
	}
	stop := c.interruption()
	for _, it := range l.pending {
		if stop != nil {
			it.note(stop)
		} else if it.tally == (tally{}) {
			it.refused = l.refused // No attempt was made, since no node has answered a greeting.
		}
	}
	for _, it := range all {
		if it.answer == nil {
			it.op.openSince = cmp.Or(it.op.openSince, l.op.openSince)
			it.failure = c.offerRepeat(it.result(), it.op)
		}
	}
}

func (l *list) encode() []byte {
	requests := make([]json.RawMessage, len(l.pending))
	for i, it := range l.pending {
		if !it.op.openSince.IsZero() { // It repeats an earlier call. A header tells the age of the others.
			it.fields["retry_age"] = time.Since(it.op.openSince).Milliseconds()
		}
		requests[i] = encode(it.fields)
	}
	return encode(object{"requests": requests})
}

// settle takes the result of an attempt, and returns why another is needed, or nil.
func (l *list) settle(a *answer, whole *Error) *Error {
	if whole == nil && len(a.Answers) != len(l.pending) {
		whole = l.unanswered("the node has left out answers")
	}
	var rest []*item
	var why tally
	for i, it := range l.pending {
		e := whole
		if whole == nil {
			if e = l.judge(a.Answers[i].Status, &a.Answers[i].Body); e == nil {
				it.answer = &a.Answers[i].Body
				continue
			}
		}
		if it.note(e); whole != nil || !e.isFinal() {
			rest = append(rest, it)
			why.note(e)
		}
	}
	l.pending = rest
	return cmp.Or(why.open, why.refused)
}
