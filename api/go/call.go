package parley

import (
	"cmp"
	"context"
	"net/url"
	"strings"
	"sync"
	"time"
)

// Call is what [Config.Observer] is told of a call that has ended, for traces and metrics.
type Call struct {
	Context  context.Context // the caller's
	Name     string          // such as "get", "put_if" or "range", as in the other libraries
	Keyspace string
	Key      string // empty if the call has several or none
	Start    time.Time
	Duration time.Duration
	Outcome  Outcome
	Err      error     // nil, or the *Error that the call returns
	Attempts []Attempt // its last 256 requests, or for a lock those of the last try
}

// Attempt is one request to one node.
type Attempt struct {
	Node     string // HOST:PORT
	Duration time.Duration
	Status   int // that of HTTP, or 0 without an answer
}

// A call is one call of the user. Its requests share its deadline.
type call struct {
	options
	cluster       *cluster
	session       *Session
	ctx           context.Context
	keyspace, key string
	deadline      time.Time
	allowed       time.Duration // the time from the start to the deadline

	mutex    sync.Mutex // The lists of GetMany and PutMany run side by side.
	attempts []*Attempt
}

// report returns where to note an attempt for the observer.
func (c *call) report(n *node) *Attempt {
	const maxAttempts = 256
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.attempts = append(c.attempts, &Attempt{Node: n.address}); len(c.attempts) > maxAttempts {
		c.attempts = c.attempts[1:]
	}
	return c.attempts[len(c.attempts)-1]
}

// run applies the options, of which `takes` lists the allowed ones, admits the call, and reports it.
func run[T any](ctx context.Context, k *Keys, name, key, takes string, given []Option, work func(*call) (T, *Error)) (T, error) {
	start, c := time.Now(), k.cluster.newCall(ctx, k.keyspace)
	c.key, c.session = key, k.session
	result, e := func() (result T, e *Error) {
		if e := c.configure(name, takes, given); e != nil {
			return result, e
		}
		defer c.cluster.inFlight.Add(-1)
		limit, isForHeldLock := c.cluster.config.MaxInFlight, name == "renew" || name == "release"
		if c.cluster.inFlight.Add(1) > int64(limit) && !isForHeldLock {
			return result, refusal("overloaded", "%d calls are under way: wait, or raise MaxInFlight", limit)
		}
		return work(c)
	}()
	if observe := c.cluster.config.Observer; observe != nil {
		outcome := OK
		if e != nil {
			outcome = e.Outcome
		}
		var attempts []Attempt
		for _, attempt := range c.attempts {
			attempts = append(attempts, *attempt)
		}
		observe(Call{ctx, name, c.keyspace, key, start, time.Since(start), outcome, e.asError(), attempts})
	}
	return result, e.asError()
}

func (c *call) configure(name, takes string, given []Option) *Error {
	for _, option := range given {
		if option.set == nil {
			continue
		}
		if !strings.Contains(takes, " "+option.name+" ") {
			return invalid("%s does not take the option %s", name, option.name)
		}
		option.set(&c.options)
	}
	switch {
	case c.keyspace == "":
		return invalid("the name of the keyspace is empty")
	case c.key == "" && strings.Contains(takes, forKey):
		return invalid("the key is empty")
	case c.timeout <= 0 || c.timeout > 24*time.Hour:
		return invalid("a timeout is above 0, and at most 24 hours")
	case c.pageSize < 1 || c.pageSize > 10000 || c.limit < 0:
		return invalid("a page has 1 to 10,000 rows, and a limit cannot be negative")
	case c.session != nil && len(c.atLeast)+len(c.atLeastEach) > 0:
		return invalid("a session sets AtLeast itself: leave it out, or call the client")
	case c.expiry.mistake != "":
		return c.expiry.check()
	case c.opID == "" && !c.firstSent.IsZero():
		return invalid("WithFirstSent needs WithOpID")
	case c.opID != "":
		// Nodes remember the caller's own op-id for ten minutes, so a later attempt would apply again.
		c.timeout = min(c.timeout, 5*time.Minute)
	}
	c.restart()
	return c.interruption()
}

// restart gives the call its whole timeout, as far as the context allows.
func (c *call) restart() {
	now := time.Now()
	c.deadline = now.Add(c.timeout)
	if end, ok := c.ctx.Deadline(); ok && end.Before(c.deadline) {
		c.deadline = end
	}
	c.allowed = c.deadline.Sub(now)
}

func (c *call) left() time.Duration { return time.Until(c.deadline) }

// patience is the time after which another node is asked beside a silent one.
func (c *call) patience() time.Duration { return max(c.allowed/4, 250*time.Millisecond) }

// interruption returns why the call has to stop, or nil.
func (c *call) interruption() *Error {
	if c.cluster.lifetime.Err() != nil {
		return refusal("closed", "the client was closed")
	}
	err := c.ctx.Err()
	if end, ok := c.ctx.Deadline(); ok && err == nil && time.Until(end) < time.Millisecond {
		err = context.DeadlineExceeded // The timer of the context is about to fire.
	}
	if err != nil {
		return refusal("cancelled", "%v", err).because(err)
	}
	return nil
}

// sleep returns false if the call is interrupted.
func (c *call) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-c.ctx.Done():
	case <-c.cluster.lifetime.Done():
	}
	return c.interruption() == nil
}

// pause sleeps before a further attempt, unless too little time would be left for that.
func (c *call) pause(d time.Duration) bool { return c.left() > d+c.allowed/8 && c.sleep(d) }

// request returns one for the keyspace's path and a suffix, with the parameters that all calls share.
func (c *call) request(kind kind, method, suffix string, level Level) *request {
	query := parameter("level", cmp.Or(c.level, level)) + when(c.background, "priority=background") + when(c.trace, "trace")
	return &request{kind: kind, method: method, path: "/v1/" + escape(c.keyspace) + suffix, query: query, timeoutName: "timeout"}
}

// keyRequest returns one for the call's key, which is to see no older state than atLeast.
func (c *call) keyRequest(kind kind, method string, level Level, atLeast []Context) *request {
	r := c.request(kind, method, "/"+escape(c.key), level)
	if r.atLeast = joinContexts(atLeast); r.atLeast != "" {
		r.query += parameter("or", c.orLevel)
	}
	return r
}

func joinContexts(contexts []Context) (list string) {
	for _, one := range contexts {
		list += "," + string(cmp.Or(one, NoContext))
	}
	return strings.TrimPrefix(list, ",")
}

func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// Gates let eight updates, deletes and replacing puts of a key run at a time, to keep siblings few.
type gates struct {
	mutex sync.Mutex
	byKey map[[2]string]*gate
}

type gate struct {
	places        chan struct{}
	users, passed int
}

// enter waits for a place, and returns what leaves it. It goes on without one after `wait`, since
// those who have the places may be waiting for this call. If the call is patient, that time begins
// anew while others pass.
func (g *gates) enter(c *call, wait time.Duration, isPatient bool) (leave func()) {
	name := [2]string{c.keyspace, c.key}
	count := func(users, passed int) (*gate, int) {
		g.mutex.Lock()
		defer g.mutex.Unlock()
		if g.byKey == nil {
			g.byKey = map[[2]string]*gate{}
		}
		one := g.byKey[name]
		if one == nil {
			one = &gate{places: make(chan struct{}, 8)}
			g.byKey[name] = one
		}
		if one.users, one.passed = one.users+users, one.passed+passed; one.users == 0 {
			delete(g.byKey, name)
		}
		return one, one.passed
	}
	one, before := count(1, 0)
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for {
		select {
		case one.places <- struct{}{}:
			return func() { <-one.places; count(-1, 1) }
		case <-timer.C:
			if _, passed := count(0, 0); isPatient && passed > before {
				before = passed
				timer.Reset(wait)
				continue
			}
		case <-c.ctx.Done():
		case <-c.cluster.lifetime.Done():
		}
		return func() { count(-1, 0) }
	}
}
