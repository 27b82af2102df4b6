// Package months simulates an operator who runs daily and monthly totals on a source topic with a short retention, so
// that open windows outlive the records they were computed from. It contains only tests, which start in
// schedule_test.go.
//
// Each seed covers two or three months of virtual time. Meters write records (source_test.go), which the real Locate
// and the real engine read from a model of a broker, with killed workers and aborted commits (broker_test.go). The
// operator changes the spec (version_test.go), has mishaps (deeds_test.go), starts the worker (operator_test.go), and
// follows the advice in the message whenever the pipeline stops (advice_test.go).
//
// The judge (judge_test.go, expect_test.go) shares no logic with the engine. It sees the records, the results, and the
// warnings that each start has given. Every window must be written once, and its result must match its records under
// the version of the spec that wrote it, unless a start has warned about that window beforehand.
//
// A worker could pass that test by warning about every window, so the warnings are judged too. A start may only name
// losses that the operator's actions can have caused (costs_test.go), and may only skip a window if the logs give a
// reason to doubt that it is complete (complete_test.go).
//
// Half of the seeds draw further features (features_test.go): unique with repeated records (unique_test.go), partial
// results (partials_test.go), late records and revisions (revisions_test.go), shard: partition (shards_test.go), a time
// field, min_sample_size, and half days in place of days. Most of these seeds also draw from a second set: readings in
// late and repeated records (counters_test.go), a monthly rollup that comes and goes (rollups_test.go), shards by $key,
// small_sample: first_value, and changes of shard, of a time field that differs from the timestamps, and from counters
// to revisions.
//
// Independently of these, a third of the seeds take groups and prices from a lookup table, which the operator edits
// (tables_test.go).
//
// Package seeds lists the environment variables that select the seeds, such as AGGRUN_SEED.
//
// The judge has to know the outcome of each record, which limits the data. Late records arrive only while the worker
// rests and no month is closing, and neither they nor repeats come from meters that max_groups may refuse. A deploy
// turns time on or off only if the timestamps would be in time too. No failover happens during another mishap.
package months
