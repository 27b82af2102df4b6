// Package verify is the folder of the packages that test the others. The program imports none of them.
//
// simulation runs the core on a model of a broker, in virtual time, through crashes and rebalances.
// sqlcheck compares random expressions with SQLite. testkit makes plans and batches for tests.
package verify
