package parley

import (
	"syscall"
	"testing"
	"time"
)

func TestLeaseGoesByTheUptimeAndNotByTheWallClock(t *testing.T) {
	var info syscall.Sysinfo_t
	equal(t, syscall.Sysinfo(&info), nil)
	equal(t, (newInstant().boot - time.Duration(info.Uptime)*time.Second).Round(time.Minute), 0)
}
