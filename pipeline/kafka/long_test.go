package kafka

// longOnly are the tests that the check test-long runs and go test does not, unless -run names them. The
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
	// TestRecordsWaitForTheirSpans, and TestMonthOutlastsItsRecords in worker/supervisor
	"TestSpanThatWasHeldUpIsWhole", "TestMonthRefusesFutureRecordsAfterManyChanges",
}
