package stages

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

func TestWhichWindowsHaveToFit(t *testing.T) {
	const hour = int64(time.Hour)
	// The second stage has a boundary at 02:00 with each of these sizes.
	run := stream.ResultRun{From: 0, To: 1, Start: 3 * hour / 2, End: 5 * hour / 2, Timestamp: 2 * hour}
	history := History{windows: stream.Windows{Size: hour, Advance: hour, Offset: hour / 2}}
	for name, c := range map[string]struct {
		size      time.Duration
		operation string
		want      stream.Warnings
	}{
		"a maximum over longer windows":   {2 * time.Hour, "max", stream.InputStraddles},
		"a maximum over the same size":    {time.Hour, "max", stream.InputStraddles},
		"a sum over shorter windows":      {time.Minute, "sum", stream.InputStraddles},
		"an alert on each of the results": {time.Minute, "max", 0},
	} {
		reader := testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Sources[0].Topics = []string{"hours"}
			p.Window.Size = c.size
			p.Operations = []string{c.operation}
		})
		var got stream.Warnings
		NewInput(reader, "hours", nil).Warnings(&stream.Batch{}, &run, func(r warned.Range) { got |= r.Warning })
		if toCome := history.StraddlerToCome(reader, 2*hour).Warning; got != c.want || toCome != c.want {
			t.Errorf("%s: the result gives %q, and before it comes %q, want %q", name, got, toCome, c.want)
		}
	}
}

func TestInheritedWarningKeepsItsCode(t *testing.T) {
	for w := range stream.KnownWarnings.Each() {
		shown := stream.ParseWarnings(w.String())
		if inherited := shown.Inherited(); inherited.String() != w.String() || inherited.Has(stream.ValuesMissing) {
			t.Errorf("%v is inherited as %v, or as a warning that each start drops", w, inherited)
		}
	}
}
