package spec

import (
	"os"
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	// TestBombs and TestBounded hold over 100 MB, from which testsize.Allocating would let the heap grow beyond a gigabyte.
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}
