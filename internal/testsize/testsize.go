// Package testsize lets a test run in two sizes, so that `go test ./...` stays quick.
//
// By default, a randomized test runs only a few of its cases. With AGGRUN_TEST_LONG=1, which `make test-long` sets, it
// runs many. Both sizes use the same seeds and make the same assertions. A test gets its number of cases from Rounds,
// Seeds or Plays. A package with many slow tests on brokers can also list entire tests in a Suite, so that they run
// only at full size.
package testsize

import (
	"flag"
	"hash/crc32"
	"os"
	"strconv"
)

// Long reports whether tests run at their full size.
func Long() bool { return os.Getenv("AGGRUN_TEST_LONG") == "1" }

// Rounds gives how often a test repeats its work: quick times by default, long
// times at full size.
func Rounds(quick, long int) int {
	if Long() {
		return long
	}
	return quick
}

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

// Waiting is for a package whose tests mostly wait, for brokers and for sessions to
// end: eight of them run side by side, unless -parallel says otherwise. TestMain
// calls it before it runs the tests.
func Waiting() {
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
}
