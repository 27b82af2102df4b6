package kafka

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	testsize.Waiting()
	reachServersInMemory()
	os.Exit(testsize.Suite{M: m, LongOnly: longOnly}.Run())
}
