package parley

import (
	"bytes"
	"cmp"
	"net/http"
	"slices"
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
	text        []byte // the fields in JSON, once the item is sent
	write       Write
	op          operation
	replacesAll bool
	tally
	isSettled bool // It needs no further attempt.
	answer    *answer
	failure   *Error
}

// sendItems sends items with different keys, or reads, in as many lists as they need.
func (c *call) sendItems(items []*item, kind kind, level Level, query string) {
	var running sync.WaitGroup
	places := make(chan struct{}, maxLists)
	for _, it := range items {
		it.text = encode(it.fields)
	}
	for len(items) > 0 {
		count, size := 1, len(items[0].text)
		for ; count < len(items) && count < maxListItems; count++ {
			if size += len(items[count].text); size > maxListBytes {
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
	l.list = l
	// A node has room for only so many answers, and says "overloaded" for the rest.
	c.cluster.budget.countRequest(time.Now())
	for pause := 10 * time.Millisecond; ; {
		before := len(l.pending)
		_, e := c.sendAgain(l.request)
		if e == nil || len(l.pending) == 0 || e.Code != "overloaded" {
			break
		}
		if len(l.pending) == before {
			pause = min(2*pause, 500*time.Millisecond)
			if !c.pause(max(pause, e.RetryAfter)) || !c.cluster.budget.takeRetry(time.Now()) {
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
			it.answer, it.failure = it.result()
			c.offerRepeat(it.failure, it.op)
		}
	}
}

func (l *list) encode() []byte {
	requests := make([][]byte, len(l.pending))
	for i, it := range l.pending {
		if !it.op.openSince.IsZero() { // It repeats an earlier call. A header tells the age of the others.
			it.fields["retry_age"] = time.Since(it.op.openSince).Milliseconds()
			it.text = encode(it.fields)
		}
		requests[i] = it.text
	}
	return slices.Concat([]byte(`{"requests":[`), bytes.Join(requests, []byte(",")), []byte("]}"))
}

// settle takes the result of an attempt, and returns why another is needed, or nil.
func (l *list) settle(a *attempt, needsMark bool) *Error {
	whole := a.failure
	if whole == nil && len(a.answer.Answers) != len(a.items) {
		whole = l.unanswered("the node has left out answers")
	}
	var why tally
	for i, it := range a.items {
		if it.answer != nil {
			continue // An attempt beside this one has brought it.
		}
		e := whole
		if whole == nil {
			one := &a.answer.Answers[i]
			if e = l.judge(one.Status, &one.Body); e == nil && needsMark {
				e = unconfirmedBy(&one.Body)
			} else if e == nil {
				it.answer, it.isSettled = &one.Body, true
				continue
			}
		}
		it.note(e)
		if it.isSettled = it.isSettled || whole == nil && e.isFinal(); !it.isSettled {
			why.note(e)
		}
	}
	l.pending = slices.DeleteFunc(slices.Clone(l.pending), func(it *item) bool { return it.isSettled })
	return cmp.Or(why.open, why.unmarked, why.refused)
}
