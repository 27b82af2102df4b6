package detect

import (
	"fmt"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file sums up, at the end of a run with --until-end, the late records that its results lack.

// unrepairedReasons are the reasons of late records that no revision will count.
var unrepairedReasons = []engine.Reason{engine.Late, engine.Idle, engine.Unrevisable}

func (l *Losses) noteUnrepaired(lost *engine.Losses) {
	for _, why := range unrepairedReasons {
		l.unrepaired = l.unrepaired.With(lost[why].Windows)
	}
}

// DroppedLate returns an error with the backfill that counts the late records of the memberships that have ended, or nil if
// there were none. sizes has the losses of each window size.
func DroppedLate(sizes []*Losses) error {
	var records int64 // in the size that has lost the most
	var windows engine.Gap
	var topics []string
	for _, l := range sizes {
		var ofSize int64
		for _, why := range unrepairedReasons {
			ofSize += l.before[why].Records
			topics = withTopics(topics, l.topicsWith(why)...)
		}
		records = max(records, ofSize)
		windows = windows.With(l.unrepaired)
	}
	if records == 0 {
		return nil
	}

	adviser := sizes[0].adviser
	if window := adviser.Plan.Spec.Window; window.Kind() != spec.KindClock {
		// A late record does not tell where its session or span begins and ends, but none is longer than this.
		windows.From = stream.Minus(windows.From, int64(window.Longest()))
		windows.To = stream.Plus(windows.To, int64(window.Longest()))
	}
	return fmt.Errorf("%s too late for windows that were already written. Everything else is committed. A backfill would also count a duplicate "+
		"again, unless the spec has unique. To count %s, run `%s`",
		words.Plural(records, "record")+" came", words.Choose(records, "it", "them"),
		OverwriteCommand(adviser.commandsFor(topics), windows))
}
