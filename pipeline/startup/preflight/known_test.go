package preflight

import (
	"reflect"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

func TestOriginFollowsTheFlags(t *testing.T) {
	began := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	inSpec := spec.Start{Kind: spec.StartAgo, Ago: time.Hour}
	earliest, latest := spec.Start{Kind: spec.StartEarliest}, spec.Start{Kind: spec.StartLatest}
	at := func(t time.Time) spec.Start { return spec.Start{Kind: spec.StartTime, Time: t} }
	present := map[stream.Partition]bool{{Topic: "t"}: true}
	for name, c := range map[string]struct {
		known Known
		want  checkpoint.Origin
	}{
		"no flags":           {Known{}, checkpoint.Origin{Start: inSpec}},
		"--start":            {Known{Start: &latest}, checkpoint.Origin{Start: latest, StartGiven: true}},
		"--resume-from-sink": {Known{FromSink: true}, checkpoint.Origin{Start: inSpec, StartGiven: true}},
		"--accept-offsets":   {Known{Accept: true}, checkpoint.Origin{Start: inSpec, AcceptOffsets: true}},
		"--keep-open":        {Known{KeepOpen: true}, checkpoint.Origin{Start: inSpec, KeepOpen: true}},
		"a former member":    {Known{Joined: true}, checkpoint.Origin{Start: inSpec, StartGiven: true}},
		"flags of one start": {Known{Accept: true, KeepOpen: true, Committed: true}, checkpoint.Origin{Start: inSpec, StartGiven: true}},
		"what is passed on": {
			Known{UntilEnd: true, Present: present, CompleteFrom: new(int64(5))},
			checkpoint.Origin{Start: inSpec, UntilEnd: true, Present: present, CompleteFrom: new(int64(5))},
		},
		"a restart counts from the first start": {Known{Began: began}, checkpoint.Origin{Start: at(began.Add(-time.Hour))}},
		"latest is the first start":             {Known{Began: began, Start: &latest}, checkpoint.Origin{Start: at(began), StartGiven: true}},
		"earliest stays":                        {Known{Began: began, Start: &earliest}, checkpoint.Origin{Start: earliest, StartGiven: true}},
		"a running pipeline": {
			Known{Accept: true, Running: &Running{Origin: checkpoint.Origin{Start: latest}}},
			checkpoint.Origin{Start: latest, StartGiven: true},
		},
	} {
		got := c.known.origin(testkit.Parsed(t, "pipelines: {p: {source: t, window: 1m, operations: sum, start: -1h}}"))
		got.Now = 0
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
