package main

// longOnly are the tests that the check test-long runs and go test does not, unless -run names them. The
// comments say which tests cover the same features in the quick size.
var longOnly = []string{
	// TestEndToEndBackfillElsewhere, TestEndToEndBackfillEmptyRange, TestEndToEndBackfillIntoSinkOfAnother
	"TestEndToEndBackfillSecondStageAgain", "TestEndToEndBackfillSecondStage", "TestEndToEndBackfillOverwrite",
	"TestEndToEndBackfillTimeField", "TestEndToEndBackfillWithoutLivePipeline", "TestEndToEndBackfillMaxLateness", "TestEndToEndBackfillOnlyMissing",
	// TestConfigRepo, plan.txtar, and the tests of command/plan
	"TestConfigRepoComment", "TestPlanNamesCalendarWindows",
	// TestDocumentedCommands, TestDocumentedSpecs
	"TestDocuments",
	// TestEndToEndResume, TestEndToEndReload, and the takeovers of worker/supervisor
	"TestEndToEndStartIgnored", "TestEndToEndTakeover", "TestEndToEndResumeFromSink", "TestEndToEndWorkers",
	"TestEndToEndRename", "TestEndToEndSinkName", "TestEndToEndTopicMadeAnew",
	// sessions.txtar, and the tests of core/engine
	"TestEndToEndSessions",
	// TestEndToEndDeadLetters, TestEndToEndOnError, TestEndToEndListen, TestEndToEndStatus
	"TestEndToEndPoisonFails", "TestEndToEndStalledShard",
	// TestEndToEndSecureRun, TestEndToEndSecureRefusals, TestSecretsAreNotTold
	"TestEndToEndSecureACLs", "TestEndToEndSecureBench", "TestEndToEndSecureCounter", "TestEndToEndSecureMechanisms", "TestSecretsAreNotListened",
	// TestRollupReplacesPipeline, TestRollupRefusesAlone
	"TestRollupReplacesPipelineWhoseShardsShareItsSink", "TestRollupIsAddedToShardsThatShareItsSink",
	"TestResumeFromSinkThatShardsShare", "TestRollupBeginsItsSeriesAnew", "TestRollupsAreAdded",
	// TestReleasedMonth, TestReloadDoesNotMixWindows, TestTopicThatMovesToOtherSettingsIsAChange, TestWarningsOfATableEdit
	"TestUpgradeAndRearrangeSourcesAtOnce", "TestRearrangedSourcesContinueTheMonth", "TestChangesInMidMonth",
	"TestTableEditsInMidMonth", "TestReloadOfATable",
	// TestReleasedState, TestReleasedCounters, TestUpgradeContinuesOpenSessions
	"TestUpgradeDoesNotCountTheLifetimeOfRejectedMeters", "TestUpgradeRaisesMaxGroups",
	// TestEndToEndAdviceForLateRecords, TestDocumentedCommands, TestHelpExamples, TestConfigRepo, TestEndToEndDeadLetters
	"TestEndToEndAdvice", "TestShownCommandsAndSettings", "TestConfigRepoTemplate", "TestEndToEndPoison",
	// TestEndToEndChain, TestEndToEndStagesInSeparateSpecs, TestEndToEndSecureStagesInPlan, and the stages of worker/supervisor
	"TestEndToEndSecureStages", "TestEndToEndWithdrawInTwoStages", "TestEndToEndStagesSkipAPartialFirstDay",
	"TestEndToEndStagesCountRewrittenHoursOnce", "TestEndToEndStagesAreCleanInEachFormat", "TestEndToEndStagesAfterAResize",
	"TestEndToEndStagesWriteTheFirstDayWithCompleteFrom", "TestEndToEndStagesIgnoreUnusableTopics",
	"TestEndToEndStagesWarnOfSkippedHours", "TestEndToEndStagesCountANewTopic",
}
