//go:build !amd64 || purego

package batchsnappy

// fastestCopyMembers is copyMembers for this processor.
func fastestCopyMembers(dst, block []byte, at, other int) (size, nextAt, nextOther int) {
	return copyMembers(dst, block, at, other)
}
