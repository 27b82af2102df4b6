package functions

import (
	"os"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

func TestMain(m *testing.M) { os.Exit(testsize.Allocating(m)) }

func newAccumulator(kind Kind) Accumulator { return Make(kind, 1)[0] }
