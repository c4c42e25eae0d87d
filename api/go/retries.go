package parley

import (
	"cmp"
	"strings"
	"time"
	"unicode"
)

// A kind says whether and how a request may be sent again after it may have been carried out.
type kind int

const (
	greeting   kind = iota
	reading         // It writes nothing.
	once            // Nothing makes it harmless to repeat.
	repeatable      // It is a put or delete with an op-id, or is harmless to repeat by itself.
	command         // The key's leader remembers its op-id, which comes with a time.
	batch           // The time is in the op-id.
)

// A request is sent to one node after the other, until its outcome is settled.
type request struct {
	kind                kind
	method, path, query string // Each parameter of the query begins with "&".
	timeoutName         string // the parameter that tells the node its time, if there is one
	isGlobal            bool   // It names no data centre.
	atLeast             string
	contextHeader       Context
	body                []byte
	op                  operation
	into                any // takes the JSON of a success, if that is not about keys
	tally

	// A list makes its body anew for each attempt, and judges the answer item by item.
	makeBody func() []byte
	review   func(*answer, *Error) *Error
	// A watch takes over the response, and what cancels it.
	stream func(*stream) error
}

// progress is how far a request has come among the nodes.
type progress struct {
	tried                       map[*node]bool // in this round
	rounds, slow, alike, skewed int
	wantsRound                  bool // A node might do better if it is asked again.
	suspectsNext                bool // The last node has waited in vain, perhaps for the one that is next.
	hasSpent                    bool // a retry of the budget
	retryAfter                  time.Duration
	nowMs                       int64 // the time that a node wants the next attempt to have
}

// send makes all attempts of a request, one at a time.
func (c *call) send(r *request) (*answer, *Error) {
	c.cluster.spend(1, 0)
	return c.sendAgain(r)
}

// sendAgain is send for a request that the budget has counted already.
func (c *call) sendAgain(r *request) (*answer, *Error) {
	var p progress
	for c.interruption() == nil && c.left() >= time.Millisecond {
		next := c.cluster.pick(p.tried)
		if next.node == nil || p.alike > 2 {
			if !c.nextRound(r, &p) {
				break
			}
			continue
		}
		if p.suspectsNext && next.hasWorkingOther {
			if p.suspectsNext = false; !c.answersSoon(next.node) {
				continue
			}
		}
		// Two nodes may be silent for a while. After them, or without a good alternative, one gets all.
		start, wait := time.Now(), c.left()
		if p.slow < 2 && (next.hasWorkingOther || next.hasOthers && p.rounds+len(p.tried) == 0) {
			wait = min(wait, c.attemptTimeout())
		}
		var a *answer
		var e *Error
		if next.needsGreeting {
			if e = c.shareGreeting(next.node, wait); e == nil {
				continue // The list may have a better node.
			}
		} else if a, e = c.try(next.node, r, wait, &p); e == nil {
			if p.hasSpent {
				c.cluster.spend(0, -1) // A retry that is served shows that the cluster has room.
			}
			return a, nil
		}
		if r.note(e); e.isFinal() {
			return nil, r.result()
		}
		if r.kind == once && r.open != nil || !c.goesOn(r, &p, next.node, e, time.Since(start) > wait*3/4) {
			break
		}
	}
	if e := c.interruption(); e != nil {
		r.note(e)
	}
	return nil, r.result()
}

// try makes one attempt that is no greeting.
func (c *call) try(n *node, r *request, wait time.Duration, p *progress) (*answer, *Error) {
	// While nothing may be written, a new op-id is safe, and an op-id never goes with two times.
	if r.op.isDrawn && r.open == nil && r.kind >= command {
		now := cmp.Or(p.nowMs, c.cluster.now())
		if p.nowMs = 0; r.kind == batch {
			r.op.id = batchID(now)
		} else {
			r.op.id, r.op.firstSentMs = NewOpID(), now
		}
	}
	if r.makeBody != nil {
		r.body = r.makeBody()
	}
	if e := r.check(); e != nil {
		return nil, e
	}
	return c.attempt(n, r, wait)
}

// check refuses what would fail on its way, and so look like the failure of a node.
func (r *request) check() *Error {
	const maxBodyBytes, maxHeadBytes = 16 << 20, 120 << 10
	switch head := len(r.path) + len(r.query) + len(r.atLeast); {
	case head > maxHeadBytes:
		return refusal("too_large", "no node takes a key, bounds or contexts of %d bytes", head)
	case len(r.body) > maxBodyBytes:
		return refusal("too_large", "no node takes a request of %d bytes: send less at a time", len(r.body))
	case strings.ContainsFunc(r.atLeast+string(r.contextHeader)+r.op.id, unicode.IsControl):
		return invalid("a context or op-id has a control character, such as the end of a line")
	}
	return nil
}

// goesOn notes a failure that another attempt may overcome, and returns whether there is to be one.
func (c *call) goesOn(r *request, p *progress, n *node, e *Error, wasSlow bool) bool {
	if e.Code == "clock_skew" && r.kind >= command && r.op.isDrawn && r.open == nil && p.skewed < 2 {
		p.skewed, p.nowMs = p.skewed+1, e.answer.FirstSent
		return true
	}
	if p.tried == nil {
		p.tried = map[*node]bool{}
	}
	p.tried[n] = true
	if e.answer != nil && (e.Code == "unavailable" || e.Code == "unauthenticated") {
		p.alike++ // Other nodes will most likely say the same.
	}
	if p.suspectsNext = wasSlow && e.answer != nil; wasSlow {
		p.slow++
	}
	if e.Code == "overloaded" {
		p.retryAfter = max(p.retryAfter, e.RetryAfter)
	}
	// A connection that breaks may just have been old.
	p.wantsRound = p.wantsRound || wasSlow || e.answer == nil && e.Code == "unavailable"
	if e.Code != "overloaded" && (!wasSlow || e.Code == "unreachable") {
		return true
	}
	for p.hasSpent = true; !c.cluster.spend(0, 1); {
		if !wasSlow || !c.pause(c.attemptTimeout()/4) {
			return false
		}
	}
	return true
}

// nextRound lets all nodes be asked again. A write that may be written goes on until the deadline.
func (c *call) nextRound(r *request, p *progress) bool {
	if r.open == nil && (!p.wantsRound || p.rounds > 0) {
		return false
	}
	pause := min(time.Duration(p.rounds*p.rounds)*50*time.Millisecond, 500*time.Millisecond)
	pause, p.rounds, p.tried, p.alike, p.retryAfter = max(pause, p.retryAfter), p.rounds+1, nil, 0, 0
	return c.pause(pause)
}
