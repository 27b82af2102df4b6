//go:build unix

package main

import "slices"

// sideBySide is how many waiting checks run at a time. Two cores carry three of them and their Kafka.
const sideBySide = 3

// next returns the index of the first pending check that may start beside the running ones, or -1.
func next(pending, running []check) int {
	for i, c := range pending {
		if mayStart(c, pending[:i], running) && (c.pace != computing || mayCompute(pending, running)) {
			return i
		}
	}
	return -1
}

// mayStart decides on the checks that have timeouts. ahead are the pending checks before c.
func mayStart(c check, ahead, running []check) bool {
	switch {
	case c.pace == computing:
		return true
	case c.kafka != nil && c.kafka.private && uses(running, c.kafka):
		return false
	case count(running, alone)+count(ahead, alone) > 0: // it is not overtaken, or it might never find the machine free
		return false
	case c.pace == alone:
		return count(running, waiting) == 0
	}
	return count(running, waiting) < sideBySide
}

// mayCompute allows one computing check, and a second one when no other kind is left.
func mayCompute(pending, running []check) bool {
	most := 1
	if count(pending, computing)+count(running, computing) == len(pending)+len(running) {
		most = 2
	}
	return count(running, computing) < most
}

func count(checks []check, p pace) (n int) {
	for _, c := range checks {
		if c.pace == p {
			n++
		}
	}
	return n
}

func uses(checks []check, k *kafka) bool {
	return slices.ContainsFunc(checks, func(c check) bool { return c.kafka == k })
}
