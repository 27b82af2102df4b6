package months

import "slices"

// This file lists the seeds that have failed. The operator decides while a schedule is played, so the schedule cannot be
// stored in advance. Instead, each seed is listed with the features that it may draw. Every feature has its own dice, so
// adding one leaves these schedules as they are, if it gets a constant here and asks mayDraw.
//
// A seed that fails today belongs in the row that has all features. Add that row if there is none.

// featureSet is a set of the features that a schedule draws independently of each other.
type featureSet uint

const (
	withOptions    featureSet = 1 << iota // features_test.go
	withExtras                            // features_test.go
	withTable                             // tables_test.go
	withRejections                        // rejected_test.go
	withUpgrades                          // upgrade_test.go
	withMirrors                           // mirror_test.go
)

// failures has a row for each set of features with which some seeds have failed.
var failures = []struct {
	features featureSet
	seeds    []uint64
}{
	{0, []uint64{
		144, 1091, 1326, 4179, 5590, 6345, 7740, 7756, 8025, 9179, 9321,
		10281, 11674, 12202, 14291, 14756, 16035, 16133, 17287, 19582,
		2026122700163, 2026122700393, 2026122700891, 2026122701207, 2026122701981,
	}},
	{withOptions, []uint64{
		148,             // a straggler at the start of a log hid that unique had lost rows
		457, 1087, 2127, // the search for these rows passed such stragglers, with the same effect
		3, 391, 905, 9015, // only the days needed the lost rows, and the skipped month decided on the warning
		1175, 1240, // under shard: partition, an empty partition was taken for a recreated one
		2634,        // under shard: partition, a topic that returned without offsets wrote its days again
		6983, 11279, // with a time field, offsets that were set back cost a complete window
		161, 319, 1657, 1726, 3149, 3819, 9825, // faults of the judge or of the operator
	}},
	{withOptions | withExtras, []uint64{
		1305, 2350, 3684, 4084, 4917, 7081, 9525, // a rollup that was added early in a month skipped it, although it was complete
		63, 134, 354, 363, 386, 399, 473, 556, 575, 590, 1330, 4654, 9899, 11899, 17405, 18938, // faults of the judge or of the operator
		700030,  // a rollup returned to a month that it had skipped, on a log whose straggler cannot be recognized
		701779,  // a late reading became the baseline of an added counter
		801046,  // after a change of time, the judge wanted a deleted record to count a second time
		900061,  // the judge wanted a new partition to continue series, although it is a shard of its own
		1001267, // a partition was emptied by hand before the first start, which the manual names as a limit
		1201440, // after --start on an emptied partition, an added rollup took its month for complete
		1201826, // the judge took a restart for a glitch, by readings from before the baseline
		1501977, // a log lost its first record unread, and went on with stragglers that cannot be recognized
		1600094, // the judge saw a glitch across a pause of more than max_gap
	}},
	{withOptions | withExtras | withTable, []uint64{
		5, 42, 48, 53, // an edit of the table recomputed windows, and so lost rows that unique remembered
		45, 382, 974, 1277, // the judge blamed an edit for rows that the snapshot did not have either
		1997, 3889, // a topic that left made a month with values of an old table revisable again
		5140,       // an edit made a skipped month read records again, which cost its days the rows of unique
		4206, 4802, // the judge wanted a value of a counter that need not have any reading
		7600, // offsets were set back in a skipped month, on a log with too few records to recognize its straggler (exceptions.md)
	}},
	{withOptions | withExtras | withTable | withRejections | withUpgrades, []uint64{
		23,    // a topic left the spec together with its offsets, and its windows got no warning
		9, 75, // adding a source counted as a change of time
		149,        // the judge did not know that this cannot be ruled out if the groups change too
		3298, 8808, // a failover dropped the warnings of the open windows
		4596, 5745, 8965, 9066, 9284, 9456, // repeats-missed ended too early if the originals were removed unread
		6375, // a straggler at the start of a log hid that unique had lost rows
	}},
	{withOptions | withExtras | withTable | withRejections | withUpgrades | withMirrors, []uint64{
		1982,      // the judge did not know that a shard which returns without offsets resumes from its sink
		829, 2261, // the judge did not know that a complete mirror cannot be told from one that lacks rows
		1135, 2889, // nor that a topic which begins after the first result looks like a mirror
		910479,                          // a change of time moved the records of a topic that had left, but only for the judge
		910734,                          // the judge did not know that a counter has no stored series until a window is written with it
		5374, 6912, 13032, 16601, 17503, // the judge wanted the records that a mirror lacks of a topic which had left the spec
		12880, // under shard: partition, a partition that was added to a mirror got start-estimated
		15406, // --start after the last result hid a change of time
	}},
}

func failedSeeds() (all []uint64) {
	for _, row := range failures {
		all = append(all, row.seeds...)
	}
	return all
}

// mayDraw reports whether the schedule of a seed may have a feature.
func mayDraw(seed uint64, feature featureSet) bool {
	for _, row := range failures {
		if slices.Contains(row.seeds, seed) {
			return row.features&feature != 0
		}
	}
	return true
}
