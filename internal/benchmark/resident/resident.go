// Package resident measures the peak resident memory of a process, for benchmarks. It needs Linux.
//
// It reads /proc while the process runs. The ru_maxrss that the kernel reports after the exit would be wrong, because it
// starts from the peak of the parent process.
package resident

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// Peak returns the peak of a running process in bytes, or 0 if it is unknown.
func Peak(pid int) int64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kibibytes int64
	if _, err := fmt.Sscan(rest, &kibibytes); err != nil {
		return 0
	}
	return kibibytes << 10
}

// PeakUntilExit calls wait, which returns when the process has ended, and watches the process meanwhile. It misses any
// growth in the last 20 ms.
func PeakUntilExit(pid int, wait func() error) (int64, error) {
	peak := Peak(pid)
	exited := make(chan error)
	go func() { exited <- wait() }()
	for {
		select {
		case <-time.After(20 * time.Millisecond):
			peak = max(peak, Peak(pid))
		case err := <-exited:
			return peak, err
		}
	}
}
