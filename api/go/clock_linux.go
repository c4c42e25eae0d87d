package parley

import (
	"syscall"
	"time"
	"unsafe"
)

// bootClock goes on while the machine is suspended, and nobody can set it.
func bootClock() time.Duration {
	const clockBoottime = 7
	var now syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&now)), 0)
	return time.Duration(now.Nano())
}
