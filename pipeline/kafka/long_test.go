package kafka

// longOnly are the tests that make test-long runs and go test does not, unless -run names them. The
// comments say which tests cover the same features in the quick size.
var longOnly = []string{
	// TestAdviceForStringInAnotherSchema, TestSelectedFields, TestRenamedFieldOfAnotherType in startup/preflight
	"TestShownFields", "TestShownFieldsOfTwoWindows", "TestAdviceForStringsAndArrays", "TestTooManyFields",
	// TestNamedFieldOfAnotherType, TestMisspeltAmongRecordTypes, TestRoundedLongsAreLogged, TestGroupsAndAggregates
	"TestTypesThatChange", "TestSeveralRecordTypes", "TestLongsAreToldApart", "TestExpressionsMeanWhatUsersMean",
	"TestAggregatesInAllFormats", "TestTypesOfAggregatesGrow", "TestGroupTypesGrow",
	// TestMixedFormats, TestFormatsOfOneRegistry, TestLineProtocolInAndOut, TestTimeField, TestRegistryWithOtherSchemas
	"TestTwinTopics", "TestOtherFormatIsRecognized", "TestGroupByEntriesOfSchemas", "TestTimestampsOfDebezium",
	"TestTimeOfDerivedField",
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
	// TestRunTakesOverBeforeATopicIsMet, TestFormatAndTopicsTakeOver, TestRecordsWaitForTheirSpans
	"TestRunTakesOver", "TestRenamedSinkTakesOver", "TestSpanThatWasHeldUpIsWhole",
	// TestResultLargerThanASmallRequest, TestOrdinarySpecsFitSmallMetadata, TestMonthOutlastsItsRecords, TestMaxReplay
	"TestTrafficOfTenSmallPipelines", "TestManyGroupsFitSmallRequests", "TestRevisionsAndBackfillsFitSmallRequests",
	"TestMonthRefusesFutureRecordsAfterManyChanges", "TestEachKindOfStateCountsAsMemory",
}
