// Package declared simulates pipelines with spans, the windows that the records of another topic declare. It contains
// only tests, which start in schedule_test.go.
//
// Each seed generates a world (world_test.go): logs of records and of spans, with the times at which their entries are
// appended. Workers with the real engine read these logs from a model of a broker in virtual time (broker_test.go).
// Along the way they are killed, their shards move, their spec changes, and they are stopped at the end of the logs.
// The file mixes_test.go adds other features of the spec, truncated logs, lost offsets and recreated topics, and
// outliers_test.go puts stragglers and future timestamps where the logs are cut. queries_test.go adds lookups,
// having and top, checks_test.go adds expect and dismiss, and arrays_test.go adds arrays. waiting_test.go has the
// schedules of specs without grace and idle.
//
// The judge (judge_test.go) checks the committed transactions against the logs, and shares no logic with the engine.
// It checks the values of each result (sums_test.go) and the counts of outcomes (accounts_test.go). A result has to be
// exact, or to carry a warning for each record that it lacks (warnings_test.go), and each warning needs a cause
// (causes_test.go). Whatever else passes is a row of package allowance. The tests print how often each row was needed, and
// how many exact results carry a warning.
//
// Package seeds lists the environment variables that select the seeds, such as AGGRUN_SEED.
package declared
