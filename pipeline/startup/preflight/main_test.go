package preflight_test

import (
	"os"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

func TestMain(m *testing.M) {
	testsize.Waiting()
	world.SetUp()
	os.Exit(testsize.Suite{M: m, LongOnly: longOnly}.Run())
}

// longOnly are the tests that the check test-long runs and go test does not, unless -run names them. The comments say
// which tests cover the same features in the quick size.
var longOnly = []string{
	// TestAdviceForStringInAnotherSchema, TestSelectedFields, TestRenamedFieldOfAnotherType
	"TestAdviceForNumbersLeftOut", "TestAdviceForNamesAndTypes", "TestRenamedField",
	// TestSinkOfKafkaAggregator, TestFilteringVersionTakesOver
	"TestMovedTopic", "TestRenamedPipeline", "TestSharedSink", "TestUselessVersionStandsBy", "TestStandingByEnds",
	// TestCheckWithItsPermissionsAlone, TestTopicMadeAnew, TestOutputsThatAreMeant
	"TestCheckAgreesWithTheStart", "TestDeletedTopicComesBack", "TestGlobLeavesOutputsOfOtherSpecs",
}
