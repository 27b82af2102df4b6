// Package verify is the folder of the packages that test the others. The program imports none of them.
//
// simulation runs the core on a model of a broker, in virtual time, through crashes and rebalances.
// truncation judges which windows its starts skip when a log has lost records.
// sqlcheck compares random expressions with SQLite. testkit makes plans and batches for tests.
package verify
