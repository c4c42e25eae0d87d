package parley

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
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
	into                func() any // makes what takes the JSON of a success, if that is not about keys
	isStream            bool       // The answer of a watch keeps its response.
	list                *list      // It makes the body anew for each attempt, and judges the answer.
	// All attempts that may be written share the time at which the first of them was sent.
	firstSent *atomic.Pointer[time.Time]
	tally
}

func (r *request) hasOpIDs() bool { return r.kind > once && (r.op.id != "" || r.list != nil) }

func (r *request) isPutOrDelete() bool { return r.kind == repeatable && r.hasOpIDs() }

// send makes all attempts of a request.
func (c *call) send(r *request) (*answer, *Error) {
	c.cluster.budget.countRequest(time.Now())
	return c.sendAgain(r)
}

func (c *call) newPlan(r *request) *plan {
	p := &plan{request: r, deadline: c.deadline, patience: c.patience(), minLeft: c.allowed / 8}
	if r.isPutOrDelete() {
		// A second attempt makes the call wait for a marked one, so it would spoil a put that is just slow.
		p.patience = max(p.patience, time.Duration(c.cluster.slowPut.Load())*3/2)
	}
	return p
}

// sendAgain is send for a request that the budget has counted already.
func (c *call) sendAgain(r *request) (*answer, *Error) {
	p, ended := c.newPlan(r), make(chan *attempt, 1)
	// The first attempt runs on the caller's goroutine, which saves two switches of threads. If it
	// takes long, another goroutine follows the plan meanwhile.
	if first := c.askIfDue(p); first != nil {
		followed := make(chan struct{})
		timer := time.AfterFunc(min(p.patience, c.left()), func() {
			defer close(followed)
			c.follow(p, ended)
		})
		if c.perform(first, ended); !timer.Stop() {
			<-followed
			return c.conclude(p)
		}
		c.take(p, <-ended)
	}
	c.follow(p, ended)
	return c.conclude(p)
}

func (c *call) goesOn(p *plan) bool {
	return !p.isOver() && c.interruption() == nil && c.left() >= time.Millisecond
}

// follow makes the attempts that the plan asks for, and returns when all have ended.
func (c *call) follow(p *plan, ended chan *attempt) {
	for c.goesOn(p) {
		if a := c.askIfDue(p); a != nil {
			go c.perform(a, ended)
			continue
		} else if p.isOver() {
			break
		}
		wait := c.left()
		if !p.isSettled {
			wait = min(wait, time.Until(p.askAt))
		}
		select {
		case a := <-ended:
			c.take(p, a)
		case <-time.After(wait):
		case <-c.ctx.Done():
		case <-c.cluster.lifetime.Done():
		}
	}
	for _, a := range p.live {
		a.cancel(p.whyToEnd(a))
	}
	for len(p.live) > 0 {
		c.take(p, <-ended)
	}
}

func (c *call) conclude(p *plan) (*answer, *Error) {
	if p.winner != nil {
		if p.hasSpent {
			c.cluster.budget.returnRetry() // Its success shows that there is room.
		}
		return p.winner.answer, nil
	} else if e := c.interruption(); e != nil {
		p.note(e)
	}
	return p.result()
}

// whyToEnd tells why an attempt is given up when its request has ended.
func (p *plan) whyToEnd(a *attempt) error {
	if p.winner != nil && a.node != p.winner.node && a.start.Before(p.winner.start) {
		return errOvertaken
	} else if p.isOver() {
		return errNeedless
	}
	return errLate
}

// askIfDue returns the attempt to make now, or else tells the plan why there is none.
func (c *call) askIfDue(p *plan) *attempt {
	now, next := time.Now(), choice{node: p.repeatAt}
	if p.isSettled || now.Before(p.askAt) || !c.goesOn(p) {
		return nil
	}
	if next.node == nil && p.alike <= 2 {
		next = c.cluster.pick(func(n *node) bool {
			count, _ := p.triesOf(n)
			addresses, _ := n.state()
			return count < addresses && !(n.isRemote && p.hasLocalAnswer)
		})
	}
	if next.node == nil && len(p.tried) == 1 && p.isWaiting() && p.kind != once {
		// A gateway may have forgotten the connection, or a proxy has other nodes. But a second attempt
		// would keep an unmarked put from counting.
		if n := p.live[0].node; !p.isPutOrDelete() || c.mayBeProxy(n) {
			next.node = n
		}
	}
	switch {
	case p.kind == once && p.isWaiting():
		// Such a request can move on only as long as it has no connection.
		if p.askAt = p.deadline; next.node != nil && p.firstSent.Load() == nil {
			p.live[slices.IndexFunc(p.live, func(a *attempt) bool { return !a.isGreeting })].cancel(errLate)
		}
	case next.node == nil:
		p.endRound(now)
	case p.needsToken() && !c.pay(p):
		p.putOff(now)
	default:
		if _, last := p.triesOf(next.node); last != nil && p.repeatAt == nil {
			next.renew(last.renewals)
		}
		return c.begin(p, next)
	}
	return nil
}

// pay returns whether an attempt may follow slow ones. It is free to leave nodes that have stopped.
func (c *call) pay(p *plan) bool {
	isServing := func(a *attempt) bool { return !a.isGreeting && !a.node.isOvertaken.Load() }
	if c.left() < p.minLeft {
		return false
	} else if p.isWaiting() && !slices.ContainsFunc(p.live, isServing) {
		return true
	}
	p.hasToken = c.cluster.budget.takeToken()
	return p.hasToken
}

func (c *call) begin(p *plan, next choice) *attempt {
	if !next.needsGreeting {
		if e := c.prepare(p); e != nil {
			p.note(e)
			p.isSettled = true
			return nil
		}
	}
	a := newAttempt(c.ctx, next.node, *p.request)
	a.isGreeting, a.isRemote = next.needsGreeting, next.isRemote
	if !a.isGreeting {
		a.report = c.report(a.node)
	}
	if p.list != nil {
		a.items = p.list.pending
	}
	p.begin(a)
	return a
}

func (c *call) perform(a *attempt, ended chan<- *attempt) {
	if a.isGreeting {
		a.failure = c.shareGreeting(a.ctx, a.node)
	} else {
		a.answer, a.failure = c.exchange(a)
	}
	if a.answer == nil || a.answer.stream == nil {
		a.cancel(nil)
	}
	ended <- a
}

// prepare makes the request ready for an attempt that is no greeting.
func (c *call) prepare(p *plan) *Error {
	if p.isUntouched() {
		p.firstSent = new(atomic.Pointer[time.Time])
		if since := p.op.openSince; !since.IsZero() {
			p.firstSent.Store(&since)
		}
		// While nothing may be written, a new op-id is safe, and an op-id never goes with two times.
		if p.op.isDrawn && p.kind >= command {
			now := cmp.Or(p.nowMs, c.cluster.now())
			if p.nowMs = 0; p.kind == batch {
				p.op.id = batchID(now)
			} else {
				p.op.id, p.op.firstSentMs = NewOpID(), now
			}
		}
	}
	if p.list != nil {
		p.body = p.list.encode()
	}
	return p.check()
}

// take gives the plan an attempt that has ended.
func (c *call) take(p *plan, a *attempt) {
	now := time.Now()
	if !a.isGreeting {
		a.report.Duration, a.report.Status = now.Sub(a.start), a.status
		if a.failure == nil && p.isPutOrDelete() && !a.isMarked {
			c.cluster.slowPut.Store(0)
			if a.report.Duration > c.patience() {
				c.cluster.slowPut.Store(int64(a.report.Duration))
			}
		}
		if p.list != nil {
			a.failure = p.list.settle(a, p.needsMark(a))
		} else if a.failure == nil && p.needsMark(a) {
			a.failure = unconfirmedBy(a.answer)
		}
	}
	p.end(a, now)
	if p.open != nil && p.op.openSince.IsZero() {
		p.op.openSince = *p.firstSent.Load()
	}
	if a.failure != nil && a.failure.Code == "overloaded" && !p.isSettled {
		p.hasSpent = c.cluster.budget.takeRetry(now)
		p.isSettled = !p.hasSpent
	}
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
