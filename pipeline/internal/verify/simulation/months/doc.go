// Package months simulates an operator who runs daily and monthly totals on a source with a short retention. It
// has only tests.
//
// One seed is two or three months in virtual time. Meters write records (source_test.go), which the real Locate
// and the real engine read from a model broker, with kills and aborted commits (broker_test.go). The operator
// changes the spec (version_test.go), has mishaps (deeds_test.go), starts the worker (operator_test.go), and
// follows the advice of each Stop (advice_test.go).
//
// The judge (judge_test.go, expect_test.go) shares no logic with the engine. It has the records, the results,
// and what the starts have named. A window has to be there once, and equal its records under the version that
// wrote it, unless a start has said otherwise beforehand. So that naming everything does not pass, a start may
// name only what the operator's deeds can have cost (costs_test.go), and skip only windows that
// the logs give a reason to doubt (complete_test.go).
//
// Package seeds lists the variables that choose the seeds, such as AGGRUN_SEED.
package months
