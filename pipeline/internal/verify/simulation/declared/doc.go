// Package declared simulates pipelines with spans, the windows that the records of another topic declare. It contains
// only tests, which start in schedule_test.go.
//
// Each seed generates a world (world_test.go): logs of records and of spans, with the times at which their entries are
// appended. Workers with the real engine read these logs from a model of a broker in virtual time (broker_test.go).
// Along the way they are killed, their shards move, their spec changes, and they are stopped at the end of the logs.
// The file mixes_test.go adds other features of the spec, truncated logs, lost offsets and recreated topics, and
// outliers_test.go puts stragglers and future timestamps where the logs are cut. queries_test.go adds lookups,
// having and top.
//
// The judge (judge_test.go) checks the committed transactions against the logs, and shares no logic with the engine.
//
// Package seeds lists the environment variables that select the seeds, such as AGGRUN_SEED.
package declared
