package kafka

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(200) // Up to 200 MB are in use at a time, mostly by the buffers of clients.
	testsize.Waiting()
	reachServersInMemory()
	os.Exit(testsize.Suite{M: m, LongOnly: longOnly}.Run())
}
