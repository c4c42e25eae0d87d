package parley

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// Lock is a lock that was taken. A holder can be paused beyond its lease, so whatever the lock
// protects has to check its token, as a [Condition] with a Fence does. Goroutines may share it.
type Lock struct {
	keys           *Keys
	key            string
	token          int64
	lease, timeout time.Duration
	lifetime       context.Context // ends with the lease
	end            context.CancelFunc

	mutex sync.Mutex
	asked instant // a time before the last request that was granted had been sent
}

// An instant is read from two clocks, since the monotonic one may stop during a suspension.
type instant struct {
	time.Time
	boot time.Duration
}

func newInstant() instant { return instant{time.Now(), bootClock()} }

func (i instant) elapsed() time.Duration { return max(time.Since(i.Time), bootClock()-i.boot) }

// Lock waits for the lock with the key "lock:" + name, and takes it. The lock then renews itself
// until it is released or lost, whatever becomes of ctx. Waiters are served in no particular order.
//
// It fails with [ErrConditionFailed] if somebody else holds the lock after [WithWait]. After
// [ErrUnknown] the lock may be taken; the client then tries to free it in the background, and
// otherwise its lease ends by itself.
func (db *Client) Lock(ctx context.Context, name string, options ...Option) (*Lock, error) {
	return run(ctx, &db.Keys, "lock", "lock:"+name, forLock, options, func(c *call) (*Lock, *Error) {
		if c.lease < 2*time.Millisecond {
			return nil, invalid("the lease of a lock is at least 2 ms")
		}
		l := &Lock{keys: &db.Keys, key: c.key, lease: c.lease, timeout: c.timeout}
		holder := c.holder + NewOpID() // The same holder would get the same token again.
		if e := l.contend(c, holder); e != nil {
			if e.Outcome == Unknown {
				c.cluster.startRelease(func() { l.free(holder) })
			}
			return nil, e
		}
		l.lifetime, l.end = context.WithCancel(c.cluster.lifetime)
		renews := !c.noRenewal
		c.cluster.start(func() { l.keep(renews) })
		return l, nil
	})
}

// WithLock runs work under a lock, and releases that afterwards, also if ctx has ended. The context
// of work ends when the lock is lost. It returns the error of [Client.Lock] or of work, or else
// [ErrLockLost] if the lease ended before the work did.
func (db *Client) WithLock(ctx context.Context, name string, work func(ctx context.Context, token int64) error, options ...Option) (err error) {
	l, err := db.Lock(ctx, name, options...)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(l.lifetime, cancel)
	defer func() {
		wasHeld := l.Held()
		// After another failure the work is done all the same, and the lease ends by itself.
		e, _ := l.Release(context.Background()).(*Error)
		if err == nil && (!wasHeld || e != nil && e.Is(ErrConditionFailed)) {
			err = &Error{Outcome: Unknown, Code: "lock_lost", Message: l.key + " was lost before the work was done"}
		}
	}()
	return work(ctx, l.token)
}

func (l *Lock) contend(c *call, holder string) *Error {
	var tries tally
	start := time.Now()
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, 500*time.Millisecond) {
		c.restart()
		l.asked, c.attempts = newInstant(), nil
		token, e := l.send(c, "LOCK", holder, l.lease.Milliseconds())
		if e == nil && l.left() > 0 {
			l.token = token
			return nil
		}
		e = cmp.Or(e, unknown("the lease ended before the answer came: give a longer one"))
		isTaken := e.Is(ErrConditionFailed)
		if tries.refused = nil; isTaken {
			tries.open = nil // Somebody else has it, so an earlier try does not.
		}
		tries.note(e)
		left, isHopeless := c.wait-time.Since(start), e.weight() >= final || e.Is(ErrDenied) || e.Code == "unsupported"
		if left <= 0 || isHopeless && !isTaken {
			break
		}
		if jittered := pause/2 + rand.N(pause/2); !c.sleep(min(left, jittered)) {
			tries.refused = c.interruption()
			break
		}
	}
	_, e := tries.result()
	return e
}

// send runs one command at the level Serial, since All would lose the lock with one node.
func (l *Lock) send(c *call, words ...any) (int64, *Error) {
	if c.level = Serial; words[0] == "LOCK" {
		return lastReply[int64](c, command, words)
	}
	_, e := c.applyAll(command, words)
	return 0, e
}

// newCall returns one for work in the background, which no limit refuses and no observer sees.
func (l *Lock) newCall(ctx context.Context) *call {
	c := l.keys.cluster.newCall(ctx, l.keys.keyspace)
	c.key, c.timeout = l.key, l.timeout
	c.restart()
	return c
}

// free gets the holder's token again, or takes a free lock for a millisecond, and releases it.
func (l *Lock) free(holder string) {
	if token, e := l.send(l.newCall(context.Background()), "LOCK", holder, 1); e == nil {
		l.send(l.newCall(context.Background()), "UNLOCK", token)
	}
}

// keep renews the lease after a third of it, and ends the lock with the lease.
func (l *Lock) keep(renews bool) {
	const maxSleep = 250 * time.Millisecond // A timer does not count a suspension of the machine.
	for c := l.newCall(l.lifetime); ; {
		left := l.Remaining()
		pause := left
		if renews {
			if pause = left - l.lease*2/3; pause <= 0 {
				l.renew(l.newCall(l.lifetime))
				pause = min(l.lease/20, l.Remaining())
			}
		}
		if !c.sleep(min(pause, maxSleep)) {
			return
		}
	}
}

// left has a margin for clocks that run at different rates, and for rounding.
func (l *Lock) left() time.Duration {
	return l.lease - l.lease/100 - time.Millisecond - l.asked.elapsed()
}

// Token returns the fencing token, which is higher than that of every earlier holder.
func (l *Lock) Token() int64 { return l.token }

// Done returns a channel that is closed when the lock is lost or released, or the client is closed.
func (l *Lock) Done() <-chan struct{} { return l.lifetime.Done() }

// Held tells whether any of the lease remains. Once it is false, it stays so.
func (l *Lock) Held() bool { return l.Remaining() > 0 }

// Remaining returns what is left of the lease by this machine's clock, or 0. It asks no node.
func (l *Lock) Remaining() time.Duration {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if left := l.left(); left > 0 && l.lifetime.Err() == nil {
		return left
	}
	l.end()
	return 0
}

// Renew begins the lease anew. It fails with [ErrConditionFailed] if the lock is not held. After
// other errors, the lease goes on as it was.
func (l *Lock) Renew(ctx context.Context) error {
	_, err := run(ctx, l.keys, "renew", l.key, forAll, nil, func(c *call) (any, *Error) { return nil, l.renew(c) })
	return err
}

func (l *Lock) renew(c *call) *Error {
	asked := newInstant()
	if c.timeout = min(l.timeout, l.Remaining()); c.timeout == 0 {
		return refusal("condition_failed", "%s is not held", l.key)
	}
	c.restart()
	if _, e := l.send(c, "RENEW", l.token, l.lease.Milliseconds()); e != nil {
		if e.Is(ErrConditionFailed) {
			l.end()
		}
		return e
	}
	if !l.Held() { // The holder may have seen that.
		return &Error{Outcome: Unknown, Code: "lock_lost", Message: "the lease of " + l.key + " ended before its renewal"}
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if asked.After(l.asked.Time) {
		l.asked = asked
	}
	return nil
}

// Release frees the lock, which is not held afterwards, even if this fails. It gives
// [ErrConditionFailed] if the lock had been lost or released. If ctx ends first, the client goes on
// in the background, and Close waits for that. After other errors, others may have to wait for the
// end of the lease.
func (l *Lock) Release(ctx context.Context) error {
	defer l.keys.cluster.beginRelease()()
	l.end()
	_, err := run(ctx, l.keys, "release", l.key, forAll, []Option{WithTimeout(l.timeout)}, func(c *call) (int64, *Error) {
		return l.send(c, "UNLOCK", l.token)
	})
	if e, _ := err.(*Error); e != nil && e.Code == "cancelled" {
		if l.keys.cluster.startRelease(func() { l.send(l.newCall(context.Background()), "UNLOCK", l.token) }) {
			e.Outcome = Unknown
		}
	}
	return err
}
