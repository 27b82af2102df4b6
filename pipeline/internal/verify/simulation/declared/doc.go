// Package declared simulates windows that another topic declares. It has only tests.
//
// One seed is one world (world_test.go): logs of records and of spans, with the times at which they are
// appended. Workers of the real engine read them from a model broker in virtual time (broker_test.go), and are
// killed, moved, changed, and stopped at the end of the logs. mixes_test.go adds other features of the spec,
// truncated logs, lost offsets and recreated topics. The judge (judge_test.go) reads the logs and the
// transactions, and shares no logic with the engine.
//
// Package seeds lists the variables that choose the seeds, such as AGGRUN_SEED.
package declared
