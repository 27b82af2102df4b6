package simulation

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

// usualWarnings are those that need none of the features of the other kinds of schedules.
const usualWarnings = stream.BadRecords | stream.FutureRecords | stream.TooManyGroups | stream.StartEstimated |
	stream.WindowsPartial | stream.WindowsUncertain

// TestSimulate plays schedules of the delivery protocol, with windows by the clock.
func TestSimulate(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(50, 300),
		Stored: []uint64{
			6878, 9931, // the mutant join-without-c
			1956, 1118, 1470, 4704, 11388, // the mutants late-rows, start-of-first, clock-of-applying, early-batch and callbacks-only
			1022, 1343, // the mutants takeover-old-r and takeover-no-clock
			1361686, 1054100, // ended under --until-end, although a full commit had left windows over
			1328628, 1243404, // gave up because a sink refused results, although a commit had waited while another member released a shard
			46, 51, 117, 229, // skipped windows for a first record that was ahead of the clock, or trusted a straggler
			53,                                  // a restart kept the wide range of a rejected record that was still waiting for its next neighbour
			303,                                 // a late record after a resume counted as skipped
			11, 360, 438, 53861, 58779, 1205860, // failed under earlier draws
		},
		Events: seeds.From(5000, slices.Concat(names[:], warningEvents(usualWarnings))...),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, draw)
			w.playAndReread(run.Seed)
			for event, n := range w.reached {
				run.Counts[names[event]] += n
			}
			run.Counts["records"] += w.script.records()
			return report.add(run, w)
		},
	})
}

func violated(violations []string) error {
	if len(violations) == 0 {
		return nil
	}
	return errors.New(strings.Join(violations, "\n"))
}
