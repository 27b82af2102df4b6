package openwindows

import (
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// This file words what the start of a first stage costs a second one, so that plan and the log agree.

// StageSkip says that a second stage starts with the first window for which its input is complete. topic is the sink of
// the first stage, which is complete from the event time begins on. The second stage skips the windows of its sink that end
// by skippedThrough.
func StageSkip(topic string, begins int64, sink string, skippedThrough int64) finding.Finding {
	moment := func(t int64) string { return time.Unix(0, t).UTC().Format(time.RFC3339Nano) }
	f := finding.New(finding.RecordsMissing, "The results in topic %s are complete only from %s on, because the first stage "+
		"skips its earlier windows. So the windows of %s up to %s are skipped too, as they would be in a single pipeline. "+
		"To compute them later, backfill both stages.", topic, moment(begins), sink, moment(skippedThrough))
	if skippedThrough > begins { // The last of these windows has some of its results.
		f.Message += " To have them written as they are, with the warning windows-partial, give an earlier time with " +
			"--complete-from at the first start."
	}
	f.Severity = finding.Note
	f = f.Titled("A second stage skips its first windows")
	return f.On(sink).Keyed(topic, sink).With("sink", sink, "skipped_through", moment(skippedThrough))
}
