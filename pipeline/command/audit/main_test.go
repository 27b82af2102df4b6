package audit_test

import (
	"os"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// longOnly has a test that waits for ten seconds. TestEndToEndAuditVersions is the quick test of its subject.
var longOnly = []string{"TestEndToEndAuditWaits"}

func TestMain(m *testing.M) {
	testsize.Waiting()
	world.SetUp()
	os.Exit(testsize.Suite{M: m, LongOnly: longOnly}.Run())
}
