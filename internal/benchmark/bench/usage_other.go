//go:build !unix

package bench

import "time"

// cpuTime is not available on this system, so reports have 0.
func cpuTime() time.Duration { return 0 }
