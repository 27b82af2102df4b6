//go:build !purego

package batchsnappy

import "golang.org/x/sys/cpu"

var hasVectors = cpu.X86.HasAVX2 && cpu.X86.HasBMI1

// fastestCopyMembers is copyMembers for this processor.
func fastestCopyMembers(dst, block []byte, at, other int) (size, nextAt, nextOther int) {
	if !hasVectors {
		return copyMembers(dst, block, at, other)
	}
	if other < 0 || other >= at || len(dst) < len(block)-at+reach {
		panic("batchsnappy: copyMembers was called with wrong bounds") // The vector code checks no further ones.
	}
	return copyMembersAVX2(dst, block, at, other)
}

//go:noescape
func copyMembersAVX2(dst, block []byte, at, other int) (size, nextAt, nextOther int)
