package checkpoint_test

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

func TestLocateMarksSessionsThatMayLackRecords(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window = spec.Window{Session: 5 * time.Second, Max: 10 * time.Second} })
	at := func(s int64) spec.Start { return spec.Start{Kind: spec.StartTime, Time: time.Unix(s, 0)} }
	for name, c := range map[string]struct {
		start   spec.Start
		removed int64
		want    bool
	}{
		"earliest":                  {spec.Start{Kind: spec.StartEarliest}, 0, false},
		"earliest of a trimmed log": {spec.Start{Kind: spec.StartEarliest}, 7, true},
		"latest":                    {spec.Start{Kind: spec.StartLatest}, 0, true},
		"a time":                    {at(45), 0, false},
		"a time soon after the cut": {at(45), 7, true},
		"a time long after the cut": {at(90), 7, false},
	} {
		log := FakeLog{Start: map[stream.Partition]int64{testkit.P0: c.removed}, Times: map[stream.Partition][]int64{testkit.P0: {40, 44, 70, 95}}}
		origin := checkpoint.Origin{Start: c.start, Now: 100e9, Present: map[stream.Partition]bool{testkit.P0: true}}
		ps, err := plan.Locate([]stream.Partition{testkit.P0}, nil, origin, log)
		if err != nil {
			t.Fatal(err)
		}
		if got := ps[0].Incomplete != stream.None; got != c.want {
			t.Errorf("%s: incomplete is %t, want %t", name, got, c.want)
		}
	}
}
