package parley

import (
	"cmp"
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
func (c *call) shareGreeting(n *node, wait time.Duration) *Error {
	mine := &sharedGreeting{done: make(chan struct{})}
	if other := n.greeting.Load(); other != nil {
		return c.awaitGreeting(n, other, wait)
	} else if !n.greeting.CompareAndSwap(nil, mine) {
		return nil
	}
	defer close(mine.done)
	defer n.greeting.Store(nil)
	start := time.Now()
	e := c.greet(n, wait)
	if time.Since(start) < wait*3/4 && c.interruption() == nil {
		mine.failure = e
	}
	return e
}

func (c *call) awaitGreeting(n *node, other *sharedGreeting, wait time.Duration) *Error {
	select {
	case <-other.done: // Closing the client ends that greeting too.
		return other.failure
	case <-c.ctx.Done():
		return nil
	case <-time.After(wait):
		return refusal("unavailable", "%s: no answer in time", n.address)
	}
}

// answersSoon greets a node, and gives it far less time than an attempt would have.
func (c *call) answersSoon(n *node) bool {
	e := c.shareGreeting(n, c.attemptTimeout()/5)
	c.cluster.mutex.Lock()
	defer c.cluster.mutex.Unlock()
	return e == nil && !n.hasFailed
}

type nodeList struct {
	DC, Self string
	Nodes    []struct{ ID, Address string }
}

// greet asks a node for the nodes of the centre, which also proves that it serves and is new enough.
func (c *call) greet(n *node, wait time.Duration) *Error {
	var list nodeList
	r := &request{kind: greeting, method: http.MethodGet, path: "/v1/default:nodes", into: &list}
	r.query = parameter("near", c.cluster.config.Endpoints[0]) // It counts only without a centre.
	_, e := c.attempt(n, r, wait)
	if e == nil {
		c.cluster.learn(n, list)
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
