package parley

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

var taken = answering(412, `{"outcome":"not_written","decided":true,"error":{"code":"condition_failed"}}`)

func hasUnlocked(node *mock) bool {
	seen := node.seen()
	return strings.Contains(seen[len(seen)-1].body, `["UNLOCK","1"]`)
}

func TestWorkIsCancelledWhenItsLockIsLost(t *testing.T) {
	db, _ := mocks(t, Config{}, inTurn(healthy, taken))
	err := db.WithLock(background, "l", func(ctx context.Context, _ int64) error {
		<-ctx.Done()
		return nil
	}, WithLease(3*time.Second))
	failsWith(t, err, ErrLockLost, ErrUnknown)
}

func TestLockIsReleasedAfterWorkThatFails(t *testing.T) {
	db, nodes := mocks(t, Config{}, inTurn(taken, healthy))
	ctx, cancel := context.WithCancel(background)
	defer cancel()
	failure := errors.New("the work has failed")
	equal(t, db.WithLock(ctx, "l", func(context.Context, int64) error { cancel(); return failure }), failure)
	equal(t, hasUnlocked(nodes[0]), true)
}

func TestLockWithoutRenewalEndsWithItsLease(t *testing.T) {
	db, nodes := mocks(t, Config{}, healthy)
	lock := must(db.Lock(background, "l", WithLease(time.Second), WithoutRenewal()))
	<-lock.Done()
	failsWith(t, lock.Renew(background), ErrConditionFailed)
	equal(t, lock.Remaining(), 0)
	for _, r := range nodes[0].seen() {
		contains(t, r.body, `["LOCK"`)
	}
}

func TestSuspensionCountsAgainstTheLease(t *testing.T) {
	db, _ := mocks(t, Config{}, healthy)
	lock := must(db.Lock(background, "l", WithLease(time.Hour)))
	lock.mutex.Lock()
	lock.asked.boot -= time.Hour
	lock.mutex.Unlock()
	equal(t, lock.Held(), false)
}

func TestLockIsFreedBeforeCloseReturnsWhenItsTakingIsCancelled(t *testing.T) {
	db, nodes := mocks(t, Config{}, inTurn(silent, healthy))
	ctx, cancel := context.WithCancel(background)
	result := started(func() error { return errorOf(db.Lock(ctx, "l")) })
	eventually(t, func() bool { return len(nodes[0].seen()) == 1 })
	cancel()
	failsWith(t, result(), ErrUnknown, context.Canceled)
	db.Close()
	equal(t, hasUnlocked(nodes[0]), true)
}

func TestLockIsFreedBeforeCloseReturnsWhenItsReleaseIsCancelled(t *testing.T) {
	db, nodes := mocks(t, Config{}, healthy)
	ctx, cancel := context.WithCancel(background)
	lock := must(db.Lock(ctx, "l"))
	cancel()
	equal(t, lock.Held(), true)
	failsWith(t, lock.Release(ctx), ErrUnknown)
	db.Close()
	equal(t, hasUnlocked(nodes[0]), true)
}

func TestLockIsRenewedAndReleasedBeyondMaxInFlight(t *testing.T) {
	db, nodes := mocks(t, Config{MaxInFlight: 1}, inTurn(healthy, silent, healthy))
	lock := must(db.Lock(background, "l", WithoutRenewal()))
	go db.Get(background, "k")
	eventually(t, func() bool { return len(nodes[0].seen()) == 2 })
	failsWith(t, blindPut(db), ErrOverloaded)
	equal(t, []error{lock.Renew(background), lock.Release(background)}, []error{nil, nil})
}
