package plan_test

// longOnly are the tests that the check test-long runs and go test does not, unless -run names them. TestEndToEndPlan and
// TestCases cover the same features in the quick size.
var longOnly = []string{"TestEndToEndPlanAfterDeploy", "TestEndToEndPlanStandingWarnings"}
