// Package verify holds the packages that test the rest of aggrun, and none of them is linked into the program. Begin
// with simulation.
//
//   - simulation runs the core against a model of a broker, in virtual time, through crashes and rebalances.
//   - allowance is the table of the cases in which a judge accepts a wrong number without a warning.
//   - falsealarm counts the exact results that carry a warning.
//   - truncation limits which windows may be skipped when a log has lost its oldest records.
//   - sqlcheck evaluates random expressions with both aggrun and SQLite, and compares the results.
//   - world is a cluster and its registries inside a test, and program runs workers and commands in it.
//   - commandtest runs pipelines on an embedded or real cluster, for the tests of audit and reset.
//   - testkit builds plans and batches for the tests of other packages.
package verify
