package parley

import (
	"slices"
	"time"
)

// A plan is how far a request has come among the nodes. It decides when another node is asked, and
// when to stop. It is pure, like CallPlan in api/client.
//
// Each attempt has all the time that is left, and stays open beside later ones.
type plan struct {
	*request
	deadline time.Time
	patience time.Duration // after which a silent node gets another beside it
	minLeft  time.Duration // With less time, a further round or a second attempt would only add load.

	live, tried []*attempt // The latter are those of this round.
	winner      *attempt
	askAt       time.Time
	repeatAt    *node // It has acknowledged the unmarked attempt, and is to get a marked one.

	isSettled             bool // No further attempt would change the result.
	hasLocalAnswer        bool // A node of the client's centre has answered.
	wantsRound            bool // A node might do better if it is asked again.
	followsSlowAnswer     bool
	hasToken              bool // The next attempt is paid for.
	hasSpent              bool // a retry of the budget for overload
	rounds, alike, skewed int
	retryAfter            time.Duration
	nowMs                 int64 // the time that a node wants the next attempt to have
}

// isWaiting tells whether an attempt that is no greeting is under way.
func (p *plan) isWaiting() bool {
	return slices.ContainsFunc(p.live, func(a *attempt) bool { return !a.isGreeting })
}

// isUntouched tells whether no attempt is written, or still can be.
func (p *plan) isUntouched() bool { return p.open == nil && p.unmarked == nil && !p.isWaiting() }

func (p *plan) isOver() bool {
	if p.winner != nil || p.isDecided() || p.kind <= reading && p.refused != nil && p.refused.isFinal() {
		return true
	}
	return !p.isWaiting() && (p.isSettled || p.unmarked != nil && p.open == nil)
}

// needsToken tells whether the next attempt would be made only because nodes are slow.
func (p *plan) needsToken() bool {
	return p.repeatAt == nil && !p.hasToken && (p.isWaiting() || p.followsSlowAnswer)
}

// needsMark tells whether the success of this attempt settles nothing. The replicas of an unmarked
// put or delete know nothing of the other attempts, which could bring its value back after a delete.
func (p *plan) needsMark(a *attempt) bool {
	isOther := func(other *attempt) bool { return other != a && !other.isGreeting }
	return p.isPutOrDelete() && !a.isMarked && (p.open != nil || slices.ContainsFunc(p.live, isOther))
}

// triesOf returns how often a node was asked in this round, and the last of those attempts.
func (p *plan) triesOf(n *node) (count int, last *attempt) {
	for _, a := range p.tried {
		if a.node == n {
			count, last = count+1, a
		}
	}
	return count, last
}

func (p *plan) begin(a *attempt) {
	p.live, p.tried, p.askAt = append(p.live, a), append(p.tried, a), a.start.Add(p.patience)
	if !a.isGreeting {
		a.hasToken, p.hasToken, p.followsSlowAnswer, p.repeatAt = p.hasToken, false, false, nil
	}
}

// end takes the result of an attempt.
func (p *plan) end(a *attempt, now time.Time) {
	isThis := func(other *attempt) bool { return other == a }
	p.live, p.askAt = slices.DeleteFunc(p.live, isThis), now
	for _, other := range p.live {
		if due := other.start.Add(p.patience); !other.isGreeting && due.After(p.askAt) {
			p.askAt = due
		}
	}
	switch e := a.failure; {
	case e == nil && a.isGreeting:
		// The list may have a better node, so one is picked anew.
		p.tried = slices.DeleteFunc(p.tried, isThis)
	case e == nil:
		if p.winner == nil {
			p.winner = a
		}
	case e.Code == unconfirmed:
		p.note(e)
		p.repeatAt, p.askAt, p.isSettled = a.node, now, false
	default:
		p.note(e)
		p.overcome(a, now.Sub(a.start) >= p.patience)
	}
}

// overcome decides how to go on after a failed attempt.
func (p *plan) overcome(a *attempt, wasSlow bool) {
	e := a.failure
	if e.isFinal() || p.kind == once && p.open != nil {
		p.isSettled = true
		return
	}
	if e.Code == "clock_skew" && p.kind >= command && p.op.isDrawn && p.isUntouched() && p.skewed < 2 {
		p.skewed, p.nowMs = p.skewed+1, e.answer.FirstSent
		p.tried = slices.DeleteFunc(p.tried, func(other *attempt) bool { return other == a })
		return
	}
	if e.answer != nil && (e.Code == "unavailable" || e.Code == "unauthenticated") {
		p.alike++ // Other nodes will most likely say the same.
	}
	if e.Code == "overloaded" {
		p.retryAfter = max(p.retryAfter, e.RetryAfter)
	}
	p.hasLocalAnswer = p.hasLocalAnswer || e.answer != nil && !e.isOfUnfitNode() && !a.isRemote && !a.isGreeting
	// An attempt that has failed at once has added no load, so the next one takes its place.
	p.hasToken = p.hasToken || a.hasToken && !wasSlow
	p.followsSlowAnswer = p.followsSlowAnswer || wasSlow && a.status != 0
	// A connection that breaks may just have been old.
	p.wantsRound = p.wantsRound || wasSlow || e.answer == nil && e.Code == "unavailable"
}

// endRound lets the nodes be asked again. A write that may be written goes on until the deadline.
func (p *plan) endRound(now time.Time) {
	pause := max(min(time.Duration(p.rounds*p.rounds)*50*time.Millisecond, 500*time.Millisecond), p.retryAfter)
	isWanted := p.kind > reading && !p.isUntouched() || p.wantsRound && p.rounds == 0
	if isWanted && len(p.tried) > len(p.live) && p.deadline.Sub(now) > pause+p.minLeft {
		p.askAt, p.rounds, p.tried, p.alike, p.retryAfter = now.Add(pause), p.rounds+1, slices.Clone(p.live), 0, 0
	} else {
		p.askAt, p.isSettled = p.deadline, len(p.live) == 0
	}
}

// putOff waits for a token, as long as that makes sense.
func (p *plan) putOff(now time.Time) {
	p.askAt = now.Add(p.patience / 8)
	p.isSettled = !p.isWaiting() && p.deadline.Sub(p.askAt) < p.minLeft
}
