package planner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
	"github.com/aggrun/aggrun/spec"
)

func planOf(t *testing.T, pipeline string) *Plan {
	t.Helper()
	s, err := spec.LoadYAML("p.yaml", []byte("pipelines: {p: {"+pipeline+"}}"))
	if err != nil {
		t.Fatal(err)
	}
	plan, err := Compile(s.Pipelines[0], Options{})
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// Checkpoints, snapshots and carries hold these hashes. If they changed, an upgrade would look like a changed spec.
// The spec sets the former default of max_groups, because checkpoint/maxgroups.go handles the rise of that default.
func TestStoredIdentities(t *testing.T) {
	p := planOf(t, `source: {topics: t, format: json, time: {field: at, unit: ms}, within: after, where: 'kw > 0', derive: {kw: w / 1000}, map: {w: watts}, fields: ['a.*', w]},
		window: {size: 1d, timezone: Europe/Berlin}, group_by: [$key, tags.*], series: meter, max_gap: 2h, max_groups: 10000, operations: [mean], sink: {format: json},
		aggregates: {e: integral(kw), n: count_if(watts > 1), l: last(s), c: 'corr(watts, kw)', d: count_distinct(s), mean_x: 'max(wave[*])'}`)
	got := fmt.Sprintf("%x %x", p.Identity("t"), p.Sources[0].meaningOfField("a.b"))
	for _, in := range p.Shape(0).Inputs {
		got += fmt.Sprintf(" %x", in.Meaning)
	}
	if want := "{9cdc39ef d1c82e3a 75935da3 eeff708a} 7dd592457bec4f04 f56766f11b8fd91 2b30953adc1bf88 7b433592c9563c19 53d2fc23c199830d 9ff2cf6363af7a17 29cfe6bb6f2995da"; got != want {
		t.Errorf("got %s", got)
	}
}

// Two sources may derive a field in the same way. The samples of one are none of the other.
func TestAColumnOfTheCarryStaysWithItsSource(t *testing.T) {
	p := planOf(t, `sources: [{topics: a, derive: {x: w * 2}}, {topics: b, derive: {y: w * 2}}], window: 1h, operations: [integral],
		aggregates: {both: integral(w * 2)}, sink: {topic: all}`)
	stored := p.ColumnOfField(0, p.Sources[0].fields[0])
	if own := p.continuations(stored, false, checkpoint.Moves{{From: 0, To: 0}, {From: 1, To: 1}}); len(own) != 1 || own[0].Name != stored.Name {
		t.Errorf("%v is continued by %v", stored.Name, own)
	}
}

// A source that is removed leaves its series in the column that all sources share. If it comes back with another
// formula, the step from the old samples to the new ones must not count as growth.
func TestAColumnRemembersRemovedSources(t *testing.T) {
	const a, rest = "{topics: a}", "], window: 1h, aggregates: {used: increase(n)}, sink: {topic: all}"
	both := planOf(t, "sources: [{topics: b, derive: {n: k}}, "+a+rest).ColumnOf(0)
	alone := planOf(t, "sources: ["+a+rest).continuations(both, false, checkpoint.Moves{{From: 1, To: 0}})
	if len(alone) != 1 || alone[0].OtherRule {
		t.Fatalf("without b, the column is continued by %v", alone)
	}
	for formula, want := range map[string]int{"k": 1, "k * 1000": 0} {
		next := planOf(t, "sources: ["+a+", {topics: b, derive: {n: "+formula+"}}"+rest)
		if own := next.continuations(alone[0].Column, false, checkpoint.Moves{{From: 0, To: 0}}); len(own) != want {
			t.Errorf("b is back with %s, and the column is continued by %v", formula, own)
		}
		if own := next.continuations(both, false, checkpoint.Moves{{From: 1, To: 0}, {From: 0, To: 1}}); len(own) != want {
			t.Errorf("b has moved and computes %s, and the column is continued by %v", formula, own)
		}
	}
}

// Both versions have the same two meanings, but each topic has the one that the other had.
func TestAColumnDoesNotContinueIfSourcesExchangeTheirFormulas(t *testing.T) {
	const rest = ", window: 1h, aggregates: {used: increase(n)}, sink: {topic: all}"
	stored := planOf(t, "sources: [{topics: a, derive: {n: j}}, {topics: b, derive: {n: k}}]"+rest).ColumnOf(0)
	released := stored
	released.MeaningBySource = nil
	next := planOf(t, "sources: [{topics: b, derive: {n: j}}, {topics: a, derive: {n: k}}]"+rest)
	for _, c := range []carry.Column{stored, released} {
		if own := next.continuations(c, false, checkpoint.Moves{{From: 0, To: 1}, {From: 1, To: 0}}); own != nil {
			t.Errorf("%v is continued by %v", c, own)
		}
	}
}

// A zone is part of what an expression means, wherever it is written, and of what the event time is.
func TestZonesInIdentities(t *testing.T) {
	meaning := func(window, argument string) any {
		p := planOf(t, "source: {topics: t, derive: {h: hour($time)}}, window: {size: 1d"+window+"}, aggregates: {a: 'sum("+argument+")'}")
		return p.Shape(0).Inputs[0].Meaning
	}
	berlin := meaning(", timezone: Europe/Berlin", "h")
	if berlin == meaning("", "h") || berlin == meaning(", timezone: Asia/Tokyo", "h") || berlin != meaning("", `hour($time, "Europe/Berlin")`) {
		t.Error("the meaning of hour does not follow its zone")
	}
	timed := func(zone string) *Plan {
		return planOf(t, "source: {topics: t, time: {field: at"+zone+"}}, window: 1d, operations: sum")
	}
	none, utc, tokyo := timed(""), timed(", timezone: UTC"), timed(", timezone: Asia/Tokyo")
	if none.Fingerprint != utc.Fingerprint || none.Identity("t") != utc.Identity("t") {
		t.Error("UTC differs from no zone")
	}
	if got := fmt.Sprint(tokyo.Fingerprint.Changed(none.Fingerprint)); got != "[time]" || tokyo.Identity("t").Frame == none.Identity("t").Frame {
		t.Errorf("time.timezone changes %s", got)
	}
}

func TestMistakesWithTheEventTime(t *testing.T) {
	for pipeline, want := range map[string]string{
		"source: {topics: t, time: at, derive: {at: $time + 1}}, window: 1h":              "derived field at defines the event time, so it cannot read $time",
		"source: t, group_by: $time, window: 1h":                                          "such as `derive: {hour_of_day: hour($time)}`",
		"source: {topics: t, where: 'hour($time, zone) > 1'}, window: 1h":                 "hour takes a constant time zone",
		`source: {topics: t, where: 'hour($time, "Berlin") > 1'}, window: 1h`:             `found "Berlin", but expected the exact name of an IANA time zone`,
		"source: t, window: {from: {topic: s, where: hour($time) > 1}, start: a, end: b}": "window.from have no event time",
	} {
		s, err := spec.LoadYAML("p.yaml", []byte("pipelines: {p: {operations: sum, "+pipeline+"}}"))
		if err == nil {
			_, err = Compile(s.Pipelines[0], Options{})
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", pipeline, err, want)
		}
	}
}
