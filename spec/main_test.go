package spec

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

func TestMain(m *testing.M) {
	// TestBombs and TestBounded briefly hold about 200 MB on purpose. After a collection at that moment, the heap could
	// otherwise grow to nine times as much.
	debug.SetMemoryLimit(600 << 20)
	os.Exit(testsize.Allocating(m))
}
