package plan_test

import (
	"os"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

func TestMain(m *testing.M) {
	testsize.Waiting()
	world.SetUp()
	suite := testsize.Suite{M: m, LongOnly: longOnly}
	if testsize.Long() { // Allocating sets no limit of memory at this size, and the clusters of the tests keep much.
		os.Exit(suite.Run())
	}
	os.Exit(testsize.Allocating(suite))
}
