//go:build !amd64 || purego

package scan

const hasVectors = false

func readPlainVector(v *Value, b []byte, at int) (end int) { return readPlain(v, b, at) }

func nextSpecialVector(b []byte, i int) int { return nextSpecial(b, i) }
