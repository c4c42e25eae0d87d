package parley

import (
	"context"
	"math"
	"net/http"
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
	address  string
	isGiven  bool // It is an endpoint.
	greeting atomic.Pointer[sharedGreeting]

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
	calls, others *http.Transport // The latter is for watches and greetings.
	inFlight      atomic.Int64
	workers       sync.WaitGroup
	gates         gates
	ages          ages

	mutex    sync.Mutex
	nodes    []*node // the endpoints first
	dc       string
	turn     uint64
	listedAt time.Time
	clockMs  int64     // the cluster's time in the last answer
	heardAt  time.Time // when that came
	budget   budget
}

func newCluster(config Config, d *dialer) *cluster {
	c := &cluster{dialer: d, dc: config.DC}
	c.calls, c.others = d.transport(config.MaxConnections, config.MaxConnections), d.transport(0, 1)
	for _, address := range config.Endpoints {
		c.nodeAt(address).isGiven = true
	}
	return c
}

func (c *cluster) close() {
	c.mutex.Lock()
	c.end()
	c.mutex.Unlock()
	c.closeAll()
	c.calls.CloseIdleConnections()
	c.others.CloseIdleConnections()
	c.workers.Wait()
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
	c.nodes = append(c.nodes, &node{address: address})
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
	*node                      // nil if all were tried
	needsGreeting              bool
	hasOthers, hasWorkingOther bool // among those that were not tried
}

// pick chooses among the nodes that were not tried, and checks those in doubt in the background.
func (c *cluster) pick(tried map[*node]bool) (best choice) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	untried, working := 0, 0
	for _, n := range c.nodes {
		rank := n.rank()
		if rank == failed || n.isListed && !n.isGreeted {
			c.probeLocked(n)
		}
		if tried[n] {
			continue
		}
		if untried++; rank != failed {
			working++
		}
		takesTurns := rank == serving || rank == failed
		if best.node == nil || rank < best.rank() || rank == best.rank() && takesTurns && n.turn < best.turn {
			best.node = n
		}
	}
	if best.node != nil {
		c.turn++
		best.turn, best.hasOthers, best.hasWorkingOther = c.turn, untried > 1, working > 1
		best.needsGreeting = best.isGiven && !best.isGreeted || since(c.heardAt) > maxIdle
	}
	return best
}

// since also counts a suspension of the machine, which the monotonic clock may leave out.
func since(t time.Time) time.Duration {
	now := time.Now()
	return max(now.Sub(t), now.Round(0).Sub(t))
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
		check := c.newCall(c.lifetime, "default")
		check.greet(n, check.attemptTimeout())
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
	if !isGreeting && (followsFailure || c.heardAt.Sub(c.listedAt) > refreshPause) {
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

// A budget limits the retries that could add to an overload to a fifth of the calls, plus ten a
// second. Its counts fade within about ten seconds.
type budget struct {
	calls, retries float64
	at             time.Time
}

// spend counts calls and retries, and returns false for a retry that is one too many.
func (c *cluster) spend(calls, retries float64) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	b, now := &c.budget, time.Now()
	left := math.Exp(-now.Sub(b.at).Seconds() / 10)
	b.calls, b.retries, b.at = b.calls*left+calls, b.retries*left, now
	if retries > 0 && b.retries+retries > 100+b.calls/5 {
		return false
	}
	b.retries = max(b.retries+retries, 0)
	return true
}

func (c *cluster) newCall(ctx context.Context, keyspace string) *call {
	out := &call{cluster: c, ctx: ctx, keyspace: keyspace}
	out.options = options{timeout: c.config.Timeout, lease: 30 * time.Second, wait: math.MaxInt64, pageSize: 1000, limit: math.MaxInt}
	out.restart()
	return out
}
