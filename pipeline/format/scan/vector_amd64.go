//go:build !purego

package scan

import "golang.org/x/sys/cpu"

// This file declares versions of readPlain and nextSpecial that look at 32 bytes at once. Most of a record is digits and
// strings, so that is where the time goes. The tests compare them with the versions in Go, which define their results.

var hasVectors = cpu.X86.HasAVX2 && cpu.X86.HasBMI1 && cpu.X86.HasBMI2

// readPlainVector is readPlain for an index of b that is at least vectorSize. It checks no bounds.
//
//go:noescape
func readPlainVector(v *Value, b []byte, at int) (end int)

// nextSpecialVector is nextSpecial for a b of at least vectorSize bytes, and an i of at most len(b). It checks no bounds.
//
//go:noescape
func nextSpecialVector(b []byte, i int) int
