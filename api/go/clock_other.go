//go:build !linux

package parley

import "time"

// bootClock is the wall clock here, since Go has no other that goes on during a suspension.
func bootClock() time.Duration { return time.Duration(time.Now().UnixNano()) }
