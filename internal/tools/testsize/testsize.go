// Package testsize lets a test run in two sizes, so that `go test ./...` stays quick.
//
// By default, a randomized test runs only a few of its cases. With AGGRUN_TEST_LONG=1, which the check test-long sets, it
// runs many. Both sizes use the same seeds and make the same assertions. A test gets its number of cases from Rounds,
// Seeds or Plays. A package with many slow tests on brokers can also list entire tests in a Suite, so that they run
// only at full size.
//
// The checks of each commit also set AGGRUN_TEST_CAPPED=1. It keeps every test and every listed case of the full size,
// but limits the random rounds, which would otherwise take a quarter of an hour. The nightly run plays all rounds.
package testsize

import (
	"flag"
	"hash/crc32"
	"os"
	"runtime/debug"
	"strconv"
)

// Long reports whether tests run at their full size.
func Long() bool { return os.Getenv("AGGRUN_TEST_LONG") == "1" }

// Rounds gives how often a test repeats its work: quick times by default, long
// times at full size.
func Rounds(quick, long int) int {
	switch {
	case !Long():
		return quick
	case os.Getenv("AGGRUN_TEST_CAPPED") == "1":
		return min(long, max(cappedFactor*quick, neverCapped))
	}
	return long
}

const (
	// cappedFactor is how many times its quick rounds a capped test plays.
	cappedFactor = 2
	// neverCapped is the number of rounds up to which a test plays all of them. Such small numbers are often the length
	// of a list of cases.
	neverCapped = 20
)

// Plays reports whether a test plays a case: by default about one in nth, always the
// same ones, and at full size all of them.
func Plays(name string, nth uint32) bool {
	return Long() || crc32.ChecksumIEEE([]byte(name))%nth == 0
}

// Seeds gives how many seeds a test plays: as Rounds does, unless AGGRUN_SEEDS
// names a number. It is for tests that one runs by themselves, for hours.
func Seeds(quick, long int) int {
	if n, err := strconv.Atoi(os.Getenv("AGGRUN_SEEDS")); err == nil {
		return n
	}
	return Rounds(quick, long)
}

// Allocating is for a package whose tests allocate much and keep little, as they do if they load many specs. With a heap of
// a few megabytes, the garbage collector would take half of their time. TestMain calls it to run the tests.
//
// Without a memory limit, the heap would grow to nine times its size whenever a collection happens to fall into a large test.
func Allocating(m interface{ Run() int }) int {
	debug.SetGCPercent(800)
	if !Long() { // Some long tests keep more than this.
		debug.SetMemoryLimit(600 << 20)
	}
	return m.Run()
}

// Waiting is for a package whose tests mostly wait, for brokers and for sessions to
// end: eight of them run side by side, unless -parallel says otherwise. TestMain
// calls it before it runs the tests.
func Waiting() {
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
}
