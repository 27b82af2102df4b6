//go:build !amd64 || purego

package functions

// fastest gives the arithmetic for this processor.
func fastest() *arithmetic { return &portable }
