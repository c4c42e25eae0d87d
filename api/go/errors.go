package parley

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// Outcome tells what has become of a call.
type Outcome string

// The three outcomes.
const (
	OK         Outcome = "ok"          // The call has met its level.
	NotWritten Outcome = "not_written" // It has written nothing, and never will.
	Unknown    Outcome = "unknown"     // Its write may be there already, or appear later.
)

// These errors are for [errors.Is]. Each [*Error] matches exactly one of the first two.
var (
	// ErrUnknown means that the write was sent, but not confirmed. No read fails with it.
	ErrUnknown = errors.New("parley: the outcome is unknown")
	// ErrNotWritten means that this call has written nothing. It does not speak of an earlier call
	// under the same op-id. The next six errors imply it.
	ErrNotWritten = errors.New("parley: not written")
	// ErrUnavailable means that no node answers, or that too few replicas can serve.
	ErrUnavailable = errors.New("parley: unavailable")
	// ErrOverloaded means that a queue or limit is full. It implies ErrUnavailable.
	ErrOverloaded = errors.New("parley: overloaded")
	// ErrConditionFailed means that a condition does not hold, or that a lock is not yours.
	ErrConditionFailed = errors.New("parley: the condition has failed")
	// ErrConflict means that the key has siblings, or cannot take one more.
	ErrConflict = errors.New("parley: the key has siblings")
	// ErrInvalid means that the request is malformed or too large, or does not suit the value.
	ErrInvalid = errors.New("parley: invalid argument")
	// ErrDenied means that the login is missing or wrong, or lacks the right.
	ErrDenied = errors.New("parley: access denied")
	// ErrClosed means that the client or watch was closed. It comes with either outcome.
	ErrClosed = errors.New("parley: closed")
	// ErrLockLost means that a lease ended before the work did. It implies ErrUnknown.
	ErrLockLost = errors.New("parley: the lock was lost")
)

// Error is the failure of a call.
type Error struct {
	Outcome    Outcome       // NotWritten or Unknown
	Code       string        // the cause, such as "too_large", "unreachable" or "cancelled"
	Message    string        // the cause in words, for people
	RetryAfter time.Duration // how long the node asks you to wait, or 0
	Receipt    *Receipt      // what a node knew of the replicas, if one has answered the write
	Values     []Value       // what the key holds, if a condition has failed
	Items      []error       // of GetMany and PutMany: the error of each item, or nil for it
	WillFinish bool          // The batch is logged, so the cluster will write all of it.

	// After the outcome Unknown, pass OpID to [WithOpID] to repeat the call safely, and for a put or
	// delete also Context to [Replacing]. If OpID is empty, a repetition is a second write.
	OpID    string
	Context Context

	cause     error
	answer    *answer   // nil unless a node has said this
	firstSent time.Time // of a put or delete
}

// Error returns the message, the code, and whether anything was written.
func (e *Error) Error() string {
	written := map[Outcome]string{NotWritten: "no", Unknown: "maybe"}[e.Outcome]
	return fmt.Sprintf("parley: %s (%s, written=%s)", e.Message, e.Code, written)
}

// Unwrap returns the error of the context, network or merge function that is behind e, or nil.
func (e *Error) Unwrap() error { return e.cause }

// RetryAge returns the time since a put or delete with an OpID was first sent, and otherwise 0.
func (e *Error) RetryAge() time.Duration {
	if e.firstSent.IsZero() {
		return 0
	}
	return time.Since(e.firstSent)
}

// Is tells whether e is of the kind that one of the package's error variables stands for.
func (e *Error) Is(target error) bool {
	kind := codes[e.Code].kind
	switch target {
	case ErrUnknown:
		return e.Outcome == Unknown
	case ErrNotWritten:
		return e.Outcome == NotWritten
	case ErrClosed, ErrLockLost:
		return kind == target
	}
	return e.Outcome == NotWritten && (kind == target || kind == ErrOverloaded && target == ErrUnavailable)
}

// Of several refusals the heaviest is reported.
const (
	final       = 3 // No other node would answer otherwise.
	interrupted = 4
)

var codes = map[string]struct {
	kind   error
	weight int
}{
	"unreachable": {ErrUnavailable, -2}, "not_ready": {ErrUnavailable, -1}, "wrong_node": {ErrUnavailable, -1},

	"clock_skew": {ErrUnavailable, 0}, "damaged": {ErrUnavailable, 0}, "expired": {ErrUnavailable, 0},
	"stale_copy": {ErrUnavailable, 0}, "wrong_ring": {ErrUnavailable, 0}, "no_answer": {ErrUnavailable, 0},
	"unauthenticated": {ErrDenied, 0}, "lock_lost": {ErrLockLost, 0},

	"disk_full": {ErrUnavailable, 1}, "overloaded": {ErrOverloaded, 1}, "unavailable": {ErrUnavailable, 2},
	"no_password": {ErrUnavailable, 2},

	"bad_context": {ErrInvalid, final}, "command_failed": {ErrInvalid, final}, "too_large": {ErrInvalid, final},
	"invalid_argument": {ErrInvalid, final}, "condition_failed": {ErrConditionFailed, final},
	"conflict": {ErrConflict, final}, "sibling_cap": {ErrConflict, final}, "permission_denied": {ErrDenied, final},
	"exists": {nil, final}, "not_found": {nil, final}, "refused": {nil, final}, "wrong_cluster": {nil, final},

	"cancelled": {nil, interrupted}, "closed": {ErrClosed, interrupted},
}

func (e *Error) weight() int { return codes[e.Code].weight }

// isDecided tells whether the outcome holds for all attempts under the op-id.
func (e *Error) isDecided() bool { return e.answer != nil && e.answer.Decided }

// isFinal tells whether a further attempt would be in vain.
func (e *Error) isFinal() bool { return e.isDecided() || e.weight() >= final }

// isOfUnfitNode tells whether the node would refuse any request.
func (e *Error) isOfUnfitNode() bool {
	return e.Code == "wrong_node" || e.Code == "not_ready" || e.Code == "unsupported"
}

func refusal(code, format string, args ...any) *Error {
	return &Error{Outcome: NotWritten, Code: code, Message: fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) *Error { return refusal("invalid_argument", format, args...) }

func unknown(format string, args ...any) *Error {
	return &Error{Outcome: Unknown, Code: "unknown", Message: fmt.Sprintf(format, args...)}
}

func (e *Error) because(cause error) *Error {
	e.cause = cause
	return e
}

// asError keeps a nil pointer from becoming an error that is not nil.
func (e *Error) asError() error {
	if e == nil {
		return nil
	}
	return e
}

// This code, which no caller sees, is that of a success that needs a marked attempt to confirm it.
const unconfirmed = "unconfirmed"

func unconfirmedBy(a *answer) *Error { return &Error{Code: unconfirmed, answer: a} }

// A tally sums up the failed attempts of one request. An attempt is open if it may be written, and
// no later refusal takes that back, unless the node says that it holds for all attempts.
type tally struct{ open, refused, unmarked *Error }

func (t *tally) isDecided() bool {
	return t.open != nil && t.open.isDecided() || t.refused != nil && t.refused.isDecided()
}

func (t *tally) note(e *Error) {
	// A node's word says more than silence does.
	saysMore := func(old *Error) bool { return e.answer != nil || old.answer == nil }
	switch {
	case t.refused != nil && t.refused.isDecided():
	case e.Code == unconfirmed:
		t.unmarked = e
	case e.Outcome == Unknown:
		// No later answer takes back a logged batch.
		if t.open == nil || !t.open.WillFinish && saysMore(t.open) {
			t.open = e
		}
	case e.isDecided():
		t.open, t.refused = nil, e
	case t.refused == nil || e.weight() > t.refused.weight() || e.weight() == t.refused.weight() && saysMore(t.refused):
		t.refused = e
	}
}

// result returns a new error that speaks of all attempts, or else the success of the unmarked one
// if all others were refused.
func (t *tally) result() (*answer, *Error) {
	if t.unmarked != nil && t.open == nil {
		return t.unmarked.answer, nil
	}
	e := *cmp.Or(t.open, t.refused, refusal("expired", "the timeout was over before this was sent"))
	if t.unmarked != nil {
		e.Message = "the write has met its level, but a second attempt may still appear, so repeat it under its op-id: " + e.Message
		e.Receipt = &t.unmarked.answer.Receipt
	}
	if t.open != nil && t.refused != nil {
		e.Message += "; besides: " + t.refused.Message
		if t.refused.weight() == interrupted {
			e.Code, e.cause = t.refused.Code, t.refused.cause
		}
	}
	return nil, &e
}
