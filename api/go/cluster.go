package parley

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

const (
	probePause   = 300 * time.Millisecond // between the checks of a node whose health is in doubt
	refreshPause = 5 * time.Second        // between requests for the list of nodes
	maxIdle      = time.Minute            // after which the client greets a node before a call
	maxUnlisted  = 10 * time.Minute       // A node that is cut off lists only itself, so others are kept.
)

type node struct {
	*link
	isGiven     bool        // It is an endpoint.
	isProxy     atomic.Bool // Its last answer had a header that nodes do not send.
	isOvertaken atomic.Bool // Another node has answered in its place, and it has served nothing since.

	// The mutex of the cluster guards the rest.
	id                  string
	isGreeted, isRemote bool
	isListed, hasFailed bool
	isProbing           bool
	listedAt, probedAt  time.Time
	turn                uint64 // when it was last picked
}

// A cluster is what all calls of a client share: the nodes, the time, and the limits.
type cluster struct {
	*dialer
	inFlight atomic.Int64
	slowPut  atomic.Int64 // the duration of the last unmarked put or delete that was served, or 0 if it was quick
	budget   budget
	workers  sync.WaitGroup
	gates    gates
	ages     ages

	mutex    sync.Mutex
	nodes    []*node // the endpoints first
	dc       string
	turn     uint64
	listedAt time.Time
	clockMs  int64         // the cluster's time in the last answer
	heardAt  time.Time     // when that came
	releases int           // of locks that are under way
	released chan struct{} // closed when there are none
}

func newCluster(config Config, d *dialer) *cluster {
	c := &cluster{dialer: d, dc: config.DC, released: make(chan struct{})}
	close(c.released)
	for _, address := range config.Endpoints {
		c.nodeAt(address).isGiven = true
	}
	return c
}

func (c *cluster) close() {
	c.mutex.Lock()
	released := c.released
	c.mutex.Unlock()
	select {
	case <-released:
	case <-time.After(c.config.Timeout):
	}
	c.mutex.Lock()
	c.end()
	c.mutex.Unlock()
	c.closeAll()
	c.workers.Wait()
}

// beginRelease makes close wait, up to the timeout, until the result is called.
func (c *cluster) beginRelease() (end func()) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.releases++; c.releases == 1 {
		c.released = make(chan struct{})
	}
	return func() {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		if c.releases--; c.releases == 0 {
			close(c.released)
		}
	}
}

// startRelease is start for the release of a lock.
func (c *cluster) startRelease(work func()) bool {
	end := c.beginRelease()
	isStarted := c.start(func() {
		defer end()
		work()
	})
	if !isStarted {
		end()
	}
	return isStarted
}

// start runs work on a goroutine for which close waits. It returns false if that has begun.
func (c *cluster) start(work func()) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.startLocked(work)
}

func (c *cluster) startLocked(work func()) bool {
	if c.lifetime.Err() != nil {
		return false
	}
	c.workers.Go(work)
	return true
}

func (c *cluster) nodeAt(address string) *node {
	for _, n := range c.nodes {
		if n.address == address {
			return n
		}
	}
	c.nodes = append(c.nodes, &node{link: newLink(c.dialer, address)})
	return c.nodes[len(c.nodes)-1]
}

// Nodes are asked in the order of these ranks.
const (
	serving  = iota // They are listed and have answered, and take turns.
	endpoint        // These keep their order.
	unproven        // They have never answered, as their addresses may be out of reach, or are not listed now.
	remote
	failed
)

func (n *node) rank() int {
	switch {
	case n.hasFailed:
		return failed
	case n.isListed && n.isGreeted:
		return serving
	case n.isRemote:
		return remote
	case n.isGiven:
		return endpoint
	}
	return unproven
}

// A choice is the next node to ask.
type choice struct {
	*node                   // nil if none is allowed
	needsGreeting, isRemote bool
}

// pick chooses among the nodes that are allowed, and checks those in doubt in the background.
func (c *cluster) pick(isAllowed func(*node) bool) (best choice) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, n := range c.nodes {
		rank := n.rank()
		if rank == failed || n.isListed && !n.isGreeted {
			c.probeLocked(n)
		}
		takesTurns := rank == serving || rank == failed
		if (best.node == nil || rank < best.rank() || rank == best.rank() && takesTurns && n.turn < best.turn) && isAllowed(n) {
			best.node = n
		}
	}
	if best.node != nil {
		c.turn++
		best.turn, best.isRemote = c.turn, best.node.isRemote
		// Only the wall clock is sure to count a suspension, and its step costs just a greeting.
		idle := max(time.Since(c.heardAt), time.Since(c.heardAt.Round(0)))
		best.needsGreeting = best.isGiven && !best.isGreeted || idle > maxIdle
	}
	return best
}

// probe checks a node in the background, and returns whether it is known to have failed.
func (c *cluster) probe(n *node) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.probeLocked(n)
	return n.hasFailed
}

func (c *cluster) probeLocked(n *node) {
	if n.isProbing || time.Since(n.probedAt) < probePause {
		return
	}
	n.probedAt = time.Now()
	n.isProbing = c.startLocked(func() {
		c.checkHealth(n)
		c.mutex.Lock()
		defer c.mutex.Unlock()
		n.isProbing = false
	})
}

// heard notes an answer of a node that serves. If others have failed before it, its list is wanted.
func (c *cluster) heard(n *node, clockMs int64, isGreeting, followsFailure bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	n.hasFailed, c.clockMs, c.heardAt = false, clockMs, time.Now()
	if isGreeting {
		return
	}
	if n.isOvertaken.Store(false); followsFailure || c.heardAt.Sub(c.listedAt) > refreshPause {
		c.probeLocked(n)
	}
}

func (c *cluster) demote(n *node) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	n.hasFailed = true
}

// now returns the cluster's time, or the local one before any answer.
func (c *cluster) now() int64 {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.heardAt.IsZero() {
		return time.Now().UnixMilli()
	}
	return c.clockMs + time.Since(c.heardAt).Milliseconds()
}

// route returns the client's centre, and the id that a node at a learned address has to have.
func (c *cluster) route(n *node) (dc, id string) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if n.isGiven {
		return c.dc, ""
	}
	return c.dc, n.id
}

func (c *cluster) newCall(ctx context.Context, keyspace string) *call {
	out := &call{cluster: c, ctx: ctx, keyspace: keyspace}
	out.options = options{timeout: c.config.Timeout, lease: 30 * time.Second, wait: math.MaxInt64, pageSize: 1000, limit: math.MaxInt}
	out.restart()
	return out
}
