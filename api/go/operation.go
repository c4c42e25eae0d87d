package parley

import (
	"encoding/binary"
	"strings"
	"sync"
	"time"
	"uuid"
)

// NewOpID returns a random UUID for [WithOpID].
func NewOpID() string { return uuid.NewV4().String() }

// NewBatchID returns an op-id under which a batch is written at most once, however late it is
// repeated. It has the cluster's time in it, or the local one if the client has made no call yet.
func (db *Client) NewBatchID() string { return batchID(db.cluster.now()) }

func batchID(nowMs int64) string {
	id := uuid.NewV4()
	binary.BigEndian.PutUint64(id[:], uint64(nowMs)<<16|0x8ba7)
	return id.String()
}

// A node derives another op-id for a plain put, so a repetition has to be plain too. This prefix
// tells that from the op-id, in any process.
const plainPrefix = "706c6169-6e"

// An operation is what all attempts of a write share, so that it applies once.
type operation struct {
	id          string
	isDrawn     bool      // The library has made the id, so no earlier call has sent it.
	context     Context   // of a put or delete
	openSince   time.Time // when the first attempt was sent that may be written
	firstSentMs int64     // of a command, by the cluster's clock
}

func (op *operation) isPlain() bool { return strings.HasPrefix(op.id, plainPrefix) }

// newWrite returns the operation of a put or delete. Its context is empty if it has to be read.
func (c *call) newWrite(w Write) (operation, *Error) {
	op := operation{id: w.OpID, context: w.Context, openSince: c.cluster.ages.of(w.OpID)}
	switch e := w.check(); {
	case e != nil:
		return op, e
	case w.OpID != "" && w.Context == "":
		return op, invalid("an op-id needs a context, or each repetition would replace other values")
	case w.RetryAge < 0 || w.RetryAge > 0 && w.OpID == "":
		return op, invalid("a retry age is positive, and needs the op-id that the first call had")
	case w.RetryAge > 0:
		op.openSince = time.Now().Add(-w.RetryAge)
	case w.OpID == "":
		if op.id, op.isDrawn = NewOpID(), true; w.Context == "" && !w.Delete {
			op.id = plainPrefix + op.id[len(plainPrefix):]
		}
	}
	return op, nil
}

// offerRepeat adds to the error of a put or delete what a repetition needs.
func (c *call) offerRepeat(e *Error, op operation) *Error {
	if e != nil && e.Outcome == Unknown && !e.isDecided() {
		e.OpID, e.Context, e.firstSent = op.id, op.context, op.openSince
		c.cluster.ages.note(op.id, op.openSince)
	}
	return e
}

// Ages remembers when the last puts and deletes with an unknown outcome were first sent.
type ages struct {
	mutex sync.Mutex
	byID  map[string]time.Time
	order []string
}

func (a *ages) of(id string) time.Time {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	return a.byID[id]
}

func (a *ages) note(id string, firstSent time.Time) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.byID == nil {
		a.byID = map[string]time.Time{}
	}
	if _, isKnown := a.byID[id]; !isKnown {
		a.byID[id], a.order = firstSent, append(a.order, id)
	}
	if len(a.order) > 10000 {
		delete(a.byID, a.order[0])
		a.order = a.order[1:]
	}
}
