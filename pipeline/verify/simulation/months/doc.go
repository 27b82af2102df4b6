// Package months simulates an operator who runs daily and monthly totals on a source topic with a short retention, so
// that open windows outlive the records they were computed from. It contains only tests, which start in
// schedule_test.go.
//
// Each seed covers two or three months of virtual time. Meters write records (source_test.go), which the real Locate
// and the real engine read from a model of a broker, with killed workers and aborted commits (broker_test.go). The
// operator changes the spec (version_test.go), has mishaps (deeds_test.go, mirror_test.go), starts the worker
// (operator_test.go), and follows the advice in the message whenever the pipeline stops (advice_test.go).
//
// The judge (judge_test.go) shares no logic with the engine. Every window must be written once (audit_test.go), and its
// results must be exact or carry a warning. Exact means that they have all records of the window that arrived in time,
// under the version of the spec that wrote it (expect_test.go, compare_test.go). That includes the records which were
// deleted or rejected (rejected_test.go). A warning excuses only the kind of mistake that it names, and the values still
// have to lie within bounds. Whatever else passes is a row of package allowance, and is counted (excuses_test.go).
//
// A worker could pass that test by warning about every window, so the warnings are judged too. Each needs a recent fault
// of its kind (causes_test.go), and a schedule without faults must have none (calm_test.go). A start may only name losses
// that the operator's actions can have caused (costs_test.go), and may only skip a window if the logs give a reason to
// doubt that it is complete (complete_test.go). The test prints how many exact results carry a warning.
//
// Half of the seeds draw further features (features_test.go): unique with repeated records (unique_test.go), partial
// results (partials_test.go), late records and revisions (revisions_test.go), shard: partition (shards_test.go), a time
// field, min_sample_size, and half days in place of days. Most of these seeds also draw from a second set: readings in
// late and repeated records (counters_test.go), a monthly rollup that comes and goes (rollups_test.go), shards by $key,
// small_sample: first_value, and changes of shard, of a time field that differs from the timestamps, and from counters
// to revisions.
//
// Independently of these, a third of the seeds take groups and prices from a lookup table, which the operator edits
// (tables_test.go). In a quarter, a release that keeps no warnings runs now and then (upgrade_test.go).
//
// TestOperatorWithExpect plays the same schedules with edits of source.expect (conditions_test.go).
//
// Package seeds lists the environment variables that select the seeds, such as AGGRUN_SEED. failed_test.go has the
// seeds that have failed.
//
// The judge has to know the outcome of each record, which limits the data. Late records arrive only while the worker
// rests and no month is closing, and neither they nor repeats come from meters that max_groups may refuse. A deploy
// turns time on or off only if the timestamps would be in time too. No failover happens during another mishap.
package months
