package parley

import (
	"cmp"
	"context"
	"net/http"
	"time"
)

// A sharedGreeting is one that a call is making, and that other calls wait for.
type sharedGreeting struct {
	done    chan struct{}
	failure *Error // nil after a success, or if the call has given up, since others may have more time
}

// shareGreeting greets a node, or waits for the call that does, so that many first calls need only
// one connection. It returns nil if the caller is to pick a node anew.
func (c *call) shareGreeting(ctx context.Context, n *node) *Error {
	mine := &sharedGreeting{done: make(chan struct{})}
	if other := n.swapGreeting(nil, mine); other != nil {
		select {
		case <-other.done:
			return other.failure
		case <-ctx.Done():
			return refusal("unavailable", "%s: %v", n.address, errLate)
		}
	}
	defer close(mine.done)
	defer n.swapGreeting(mine, nil)
	e := c.greet(ctx, n)
	if ctx.Err() == nil {
		mine.failure = e
	}
	return e
}

// swapGreeting replaces the greeting that is under way if it is `old`, and returns which it was.
func (l *link) swapGreeting(old, next *sharedGreeting) *sharedGreeting {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	found := l.greeting
	if found == old {
		l.greeting = next
	}
	return found
}

// checkHealth greets a node, and demotes it as soon as a call would ask another.
func (c *cluster) checkHealth(n *node) {
	check := c.newCall(c.lifetime, "default")
	ctx, cancel := context.WithTimeoutCause(c.lifetime, min(check.allowed, maxSilence), errLate)
	defer cancel()
	defer time.AfterFunc(check.patience(), func() { c.demote(n) }).Stop()
	check.greet(ctx, n)
}

type nodeList struct {
	DC, Self string
	Nodes    []struct{ ID, Address string }
}

// greet asks a node for the nodes of the centre, which also proves that it serves and is new enough.
func (c *call) greet(ctx context.Context, n *node) *Error {
	r := request{kind: greeting, method: http.MethodGet, path: "/v1/default:nodes", into: func() any { return new(nodeList) }}
	r.query = parameter("near", c.cluster.config.Endpoints[0]) // It counts only without a centre.
	sent := newAttempt(ctx, n, r)
	defer sent.cancel(nil)
	a, e := c.exchange(sent)
	if e == nil {
		c.cluster.learn(n, *a.other.(*nodeList))
	}
	return e
}

func (c *cluster) learn(from *node, list nodeList) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.dc = cmp.Or(c.dc, list.DC); list.DC != "" && list.DC != c.dc {
		return // Another greeting has chosen the centre meanwhile.
	}
	c.listedAt, from.isGreeted, from.isRemote = time.Now(), true, list.DC != ""
	for _, listed := range list.Nodes {
		from.isRemote = from.isRemote && listed.ID != list.Self
		if !c.config.NoDiscovery {
			n := c.nodeAt(listed.Address)
			n.id, n.listedAt = listed.ID, c.listedAt
		}
	}
	var kept []*node
	for _, n := range c.nodes {
		if n.isListed = n.listedAt.Equal(c.listedAt); n.isGiven || time.Since(n.listedAt) < maxUnlisted {
			kept = append(kept, n)
		}
	}
	c.nodes = kept
}
