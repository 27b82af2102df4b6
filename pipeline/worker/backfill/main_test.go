package backfill_test

import (
	"os"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

func TestMain(m *testing.M) {
	testsize.Waiting()
	world.SetUp()
	os.Exit(testsize.Suite{M: m}.Run())
}
