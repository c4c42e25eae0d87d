package parley

import (
	"math"
	"sync"
	"time"
)

// The bucket counts in tenths of a token.
const token, fullBucket = 10, 100

// A budget limits the attempts that could make a slow or overloaded cluster worse.
type budget struct {
	mutex sync.Mutex
	// Each request adds a tenth of a token to a bucket, and a second attempt after silence takes one.
	// That of a put may bring a third, so silence adds at most a fifth to the requests.
	taken int
	// Retries after overload may be a fifth of the requests, plus ten a second. These two counts
	// fade within about ten seconds.
	requests, retries float64
	at                time.Time
}

func (b *budget) countRequest(now time.Time) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.fade(now)
	b.requests, b.taken = b.requests+1, max(b.taken-1, 0)
}

func (b *budget) takeToken() bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.taken+token > fullBucket {
		return false
	}
	b.taken += token
	return true
}

func (b *budget) takeRetry(now time.Time) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.fade(now); b.retries+1 > 100+b.requests/5 {
		return false
	}
	b.retries++
	return true
}

func (b *budget) returnRetry() {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.retries = max(b.retries-1, 0)
}

func (b *budget) fade(now time.Time) {
	left := math.Exp(-now.Sub(b.at).Seconds() / 10)
	b.requests, b.retries, b.at = b.requests*left, b.retries*left, now
}
