package supervisor_test

// longOnly are the tests that the check test-long runs and go test does not, unless -run names them. The
// comments say which tests cover the same features in the quick size.
var longOnly = []string{
	// TestRunBatchBombs, TestTopicsOfOneSink, and for skew and spread those of core/engine and core/assign
	"TestPollBombs", "TestTailWithABatchThatIsTooLarge", "TestStartWithManyTopics", "TestSkewedTopic",
	"TestSmallPipelinesSpread",
	// TestEveryBrokerError, TestCommittedThoughItFailed, TestFencedWithoutATwin, TestSessionTimeoutIsRefused
	"TestRunUnderFaults", "TestRestartWaitsForNoTimeout", "TestRemovedTwinJoinsAgain", "TestFencedByATwin",
	"TestRegistryIsNotReadyAtTheStart",
	// TestUntilEndWithASinkDenied, TestDeadLettersWait, TestUnusableTopicOfASharedSink, TestOneSourceIsDenied
	"TestOneSinkIsDenied", "TestSinksAreDeniedOneAfterTheOtherByAnOldBroker", "TestOneSinkIsDeniedByAnOldBroker",
	"TestUnusableTopicHoldsUpNoOther", "TestTopicIsHidden", "TestOneSubjectIsReadOnly", "TestPermissionIsMissing",
	// TestMonthOutlastsItsRecords, TestOnlyTopicsThatNeedSnapshotsWaitForCreate
	"TestStateTopicIsDenied", "TestStateTopicIsDeletedUnderAWorker", "TestSlowUploadHoldsUpNoCommit",
	// TestRunTakesOverBeforeATopicIsMet, TestFormatAndTopicsTakeOver
	"TestRunTakesOver", "TestRenamedSinkTakesOver",
	// TestResultLargerThanASmallRequest, TestOrdinarySpecsFitSmallMetadata, TestMonthOutlastsItsRecords, TestMaxReplay
	"TestTrafficOfTenSmallPipelines", "TestManyGroupsFitSmallRequests", "TestRevisionsAndBackfillsFitSmallRequests",
	"TestEachKindOfStateCountsAsMemory",
}
