// Package chain simulates two and three stages, which are pipelines that read each other's results. It contains only
// tests, which start in schedule_test.go.
//
// Each seed generates a world (world_test.go): the stages, and the raw records with the times at which they arrive.
// Workers with the real engine (worker_test.go) read and write a model of a broker in virtual time (broker_test.go), and
// follow the earlier stages with the real package stages (follow_test.go). Along the way they are killed, stay dead,
// lose their shards, leave transactions open, and are replaced by runs under --until-end.
//
// No raw record would be late for a single pipeline, so the stages must not lose any either. The judge (judge_test.go)
// therefore needs no notion of watermarks or commits, and only compares the sinks with the records.
//
// TestTroubles plays such worlds with logs that retention cuts, skipped windows, new, unusable and hidden topics, changed
// specs and backfills (troubles_test.go). In both kinds of world, each result has to equal what one pipeline would compute
// from the raw records, or carry a warning. It must carry none if nothing has gone wrong near it (onepipeline_test.go).
//
// TestSchedulesWithExpect follows the warning unexpected-values through the stages (expect_test.go).
//
// The model has no clocks that disagree, and no first stage that starts over. Its backfills are those of the first stage
// alone, and it writes their results itself.
//
// Package seeds lists the environment variables that select the seeds, such as AGGRUN_SEED.
package chain
