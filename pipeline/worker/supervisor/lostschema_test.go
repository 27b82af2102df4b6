package supervisor_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These tests take a schema out of the registry while the worker is stopped, and a window has records of that schema.

// domeAndMount is a spec whose verbs take the window, and the name of the sink.
const domeAndMount = `pipelines: {t: {source: "tel-*", %s, min_sample_size: 1,
  sink: {topic: "%s", format: json, partitions: 1, time: start}}}`

const minuteSums = "window: {size: 1m, grace: 1s}, operations: sum"

// The dome has had three versions of its schema. The mount keeps its own.
var (
	domeVersions = []string{
		world.Record(`{"name":"x","type":"double"}`),
		world.Record(`{"name":"x","type":"double","doc":"second"}`),
		world.Record(`{"name":"x","type":"double","doc":"third"}`),
	}
	mountSchema = world.Record(`{"name":"x","type":"double","doc":"mount"}`)
	runSchema   = world.Record(`{"name":"from","type":"long"},{"name":"to","type":"long"}`)
)

// putBoth writes a record with x = 1 to each topic, at some seconds after the start of an hour.
func putBoth(w *world.World, domeVersion int, seconds ...int) {
	for _, s := range seconds {
		at := world.OnApril(1, 0).Add(time.Duration(s) * time.Second)
		w.PutAs(domeVersions[domeVersion], "tel-dome", 0, "", at, world.Fields{"x": 1.0})
		w.PutAs(mountSchema, "tel-mount", 0, "", at, world.Fields{"x": 1.0})
	}
}

// loseDomeSchema leaves a stopped pipeline whose second minute is open, with a record of each of the dome's first two
// versions. One of these versions is then deleted for good, and records of the third version follow.
func loseDomeSchema(t *testing.T, text string, lost int) (w *world.World, restore func()) {
	w = world.New(t, 1, map[string]int32{})
	w.Create("tel-dome", nil)
	w.Create("tel-mount", nil)
	w.Create("runs", nil)
	for _, run := range [][2]int64{{0, 30}, {60, 150}, {390, 420}} { // Only a spec with window.from reads these.
		hour := world.OnApril(1, 0).Unix()
		w.PutAs(runSchema, "runs", 0, "", world.OnApril(1, 0), world.Fields{"from": hour + run[0], "to": hour + run[1]})
	}
	putBoth(w, 0, 10, 70)
	putBoth(w, 1, 100)
	program.MustRun(w, text, program.WithRegistry(w), program.KeepOpen)
	id := w.Register(domeVersions[lost], "tel-dome")
	putBoth(w, 2, 110, 130, 400, 3700)
	// The embedded registry never forgets an id, so a proxy answers as a real one does.
	var restored atomic.Bool
	w.Source = failing(t, w.Source, 40403, func(r *http.Request) bool {
		return r.URL.Path == fmt.Sprint("/schemas/ids/", id) && !restored.Load()
	})
	return w, func() { restored.Store(true) }
}

// wantStarts compares all results of a sink with texts such as "60: 3", which have the second at which the window
// starts, its count and any warnings.
func wantStarts(w *world.World, sink string, want ...string) {
	w.T.Helper()
	var got []string
	for _, r := range w.InOrder(sink) {
		var value struct{ Time, Count float64 }
		if err := json.Unmarshal(r.Value, &value); err != nil {
			w.T.Fatal(err)
		}
		start := int64(value.Time) - world.OnApril(1, 0).Unix()
		got = append(got, strings.TrimSpace(fmt.Sprintf("%d: %v %s", start, value.Count, strings.Join(records.WarningsOf(r), ","))))
	}
	if !slices.Equal(got, want) {
		w.T.Errorf("%s has %q, want %q", sink, got, want)
	}
}

var allMinutes = []string{"0: 1", "60: 3", "120: 1", "360: 1", "3660: 1"}

func acceptingOffsets(c *kafka.Config) { c.Accept = true }

// forEachLostVersion runs a test for the schema of the first record to replay, and for that of a later one.
func forEachLostVersion(t *testing.T, test func(t *testing.T, lost int)) {
	for lost, name := range []string{"first record", "later record"} {
		t.Run(name, func(t *testing.T) { test(t, lost) })
	}
}

func TestLostSchemaHoldsUpOneTopic(t *testing.T) {
	forEachLostVersion(t, func(t *testing.T, lost int) {
		text := fmt.Sprintf(domeAndMount, minuteSums, "out-{topic}")
		w, restore := loseDomeSchema(t, text, lost)
		p := program.Launch(w, nil, testkit.Parsed(t, text))
		program.LeavesOut(w, p, 1, "topic tel-dome, partition 0: the registry no longer knows schema id")
		w.CaughtUp(stream.Partition{Topic: "tel-mount"})
		wantStarts(w, "out-tel-dome", "0: 1")

		// The topic continues by itself once the schema is back.
		restore()
		w.CaughtUp(stream.Partition{Topic: "tel-dome"})
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
		program.MustRun(w, text, program.WithRegistry(w))
		wantStarts(w, "out-tel-dome", allMinutes...)
		wantStarts(w, "out-tel-mount", allMinutes...)
	})
}

func TestLostSchemaIsAccepted(t *testing.T) {
	cases := map[string]struct {
		window string
		want   map[string][]string // by sink
	}{
		"minutes": {minuteSums, map[string][]string{
			"out-tel-dome":  {"0: 1", "120: 1", "360: 1", "3660: 1"},
			"out-tel-mount": allMinutes,
		}},
		"rollup": {minuteSums + ", rollups: [1h]", map[string][]string{
			"out-tel-dome":     {"0: 1", "120: 1", "360: 1", "3660: 1"},
			"out-tel-dome-1h":  {"3600: 1"},
			"out-tel-mount-1h": {"0: 6", "3600: 1"},
		}},
		"hopping": {"window: {size: 2m, advance: 1m, grace: 1s}, operations: sum", map[string][]string{
			"out-tel-dome": {"-60: 1", "120: 1", "300: 1", "360: 1", "3600: 1", "3660: 1"},
		}},
		"counter": {`window: {size: 1m, grace: 1s}, aggregates: {grown: "increase(x)"}`, map[string][]string{ // It starts from a new baseline.
			"out-tel-dome":  {"0: 1", "120: 1 windows-uncertain", "360: 1 windows-uncertain", "3660: 1 windows-uncertain"},
			"out-tel-mount": allMinutes,
		}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			forEachLostVersion(t, func(t *testing.T, lost int) {
				text := fmt.Sprintf(domeAndMount, c.window, "out-{topic}")
				w, _ := loseDomeSchema(t, text, lost)
				_, err := program.RunWith(w, text, program.WithRegistry(w))
				if err == nil || !strings.Contains(err.Error(), "--accept-offsets") || !strings.Contains(err.Error(), "The other topics were processed") {
					t.Errorf("without the flag: %v", err)
				}
				w.WantLog(program.MustRun(w, text, program.WithRegistry(w), acceptingOffsets, program.KeepOpen), "code=records-missing")
				program.MustRun(w, text, program.WithRegistry(w))
				for sink, want := range c.want {
					wantStarts(w, sink, want...)
				}
			})
		})
	}
}

// As after a loss to retention, a session is not skipped, but written with warnings.
func TestLostSchemaInASession(t *testing.T) {
	forEachLostVersion(t, func(t *testing.T, lost int) {
		text := fmt.Sprintf(domeAndMount, "window: {session: 45s, max: 10m, grace: 1s}, operations: sum", "out-{topic}")
		w, _ := loseDomeSchema(t, text, lost)
		program.MustRun(w, text, program.WithRegistry(w), acceptingOffsets)
		start := []string{"100", "70"}[lost]
		wantStarts(w, "out-tel-dome", "10: 1", start+": 3 bad-records,windows-partial", "400: 1", "3700: 1")
		wantStarts(w, "out-tel-mount", "10: 1", "70: 4", "400: 1", "3700: 1")
	})
}

func TestLostSchemaInASpan(t *testing.T) {
	forEachLostVersion(t, func(t *testing.T, lost int) {
		const spans = "window: {from: runs, start: {field: from, unit: s}, end: {field: to, unit: s}, grace: 1s}, operations: sum"
		text := fmt.Sprintf(domeAndMount, spans, "out-{topic}")
		w, _ := loseDomeSchema(t, text, lost)
		program.MustRun(w, text, program.WithRegistry(w), acceptingOffsets)
		wantStarts(w, "out-tel-dome", "0: 1", "390: 1")
		wantStarts(w, "out-tel-mount", "0: 1", "60: 4", "390: 1")
	})
}

// A changed spec may be deployed together with the flag.
func TestLostSchemaAndAChangedSpec(t *testing.T) {
	forEachLostVersion(t, func(t *testing.T, lost int) {
		w, _ := loseDomeSchema(t, fmt.Sprintf(domeAndMount, minuteSums, "out-{topic}"), lost)
		changed := fmt.Sprintf(domeAndMount, "window: {size: 1m, grace: 1s}, operations: [sum, max], rollups: [1h]", "out-{topic}")
		program.MustRun(w, changed, program.WithRegistry(w), acceptingOffsets)
		wantStarts(w, "out-tel-dome", "0: 1", "120: 1", "360: 1", "3660: 1")
		wantStarts(w, "out-tel-dome-1h", "3600: 1")
		wantStarts(w, "out-tel-mount", allMinutes...)
	})
}

// The flag skips nothing in a topic that has its schemas, nor in a window size that needs no lost record.
func TestLostSchemaCostsOnlyItsWindows(t *testing.T) {
	text := fmt.Sprintf(domeAndMount, "window: {size: 20s, grace: 0s}, operations: sum, rollups: [1m]", "out-{topic}")
	w, _ := loseDomeSchema(t, text, 0)
	program.MustRun(w, text, program.WithRegistry(w), acceptingOffsets)
	wantStarts(w, "out-tel-dome", "0: 1", "60: 1", "100: 2", "120: 1", "400: 1", "3700: 1")
	wantStarts(w, "out-tel-dome-1m", "0: 1", "120: 1", "360: 1", "3660: 1")
	wantStarts(w, "out-tel-mount-1m", allMinutes...)
}

func TestLostSchemaStopsASharedSink(t *testing.T) {
	forEachLostVersion(t, func(t *testing.T, lost int) {
		text := fmt.Sprintf(domeAndMount, minuteSums, "out")
		w, _ := loseDomeSchema(t, text, lost)
		if _, err := program.RunWith(w, text, program.WithRegistry(w)); err == nil || !strings.Contains(err.Error(), "no longer knows schema id") {
			t.Errorf("got %v", err)
		}
		wantStarts(w, "out", "0: 2")
		program.MustRun(w, text, program.WithRegistry(w), acceptingOffsets)
		wantStarts(w, "out", "0: 2", "120: 2", "360: 2", "3660: 2")
	})
}

func TestPlanTriesTheFirstRecordToReplay(t *testing.T) {
	text := fmt.Sprintf(domeAndMount, minuteSums, "out-{topic}")
	w, _ := loseDomeSchema(t, text, 0)
	report := program.Inspect(w, text)
	isRefusal := func(f finding.Finding) bool {
		return f.Code == finding.OffsetsUnusable && f.Severity == finding.Error && strings.Contains(f.Message, "no longer knows schema id")
	}
	if usable := report.Topics.Usable().Names(); !slices.Equal(usable, []string{"tel-mount"}) || !slices.ContainsFunc(report.Findings, isRefusal) {
		t.Errorf("the usable topics are %v, and the findings %v", usable, report.Findings)
	}
}

// Deduplication cannot remember a record that has lost its schema, so a repeat of it counts in a later window.
func TestLostSchemaWarnsOfRepeats(t *testing.T) {
	text := fmt.Sprintf(domeAndMount, "window: {size: 10s, grace: 0s}, operations: sum", "out-{topic}")
	text = strings.Replace(text, `"tel-*"`, `{topics: "tel-*", unique: {by: x, within: 15s}}`, 1)
	w, _ := loseDomeSchema(t, text, 1) // The record at second 110 repeats the lost one at second 100.
	program.MustRun(w, text, program.WithRegistry(w), acceptingOffsets)
	wantStarts(w, "out-tel-dome", "10: 1", "70: 1", "110: 1 "+string(finding.RepeatsMissed), "130: 1", "400: 1", "3700: 1")
	wantStarts(w, "out-tel-mount", "10: 1", "70: 1", "100: 1", "130: 1", "400: 1", "3700: 1")
}

// A long session keeps the lost record in the replay. A worker that joins its group again must not skip once more.
func TestLostSchemaIsAcceptedOnlyOnce(t *testing.T) {
	const sessions = "window: {session: 1h, max: 10h, grace: 3h}, idle: off, group_by: x, aggregates: {n: count()}"
	text := fmt.Sprintf(domeAndMount, sessions, "out-{topic}")
	w, _ := loseDomeSchema(t, text, 1)
	put := func(second time.Duration, x float64) {
		w.PutAs(domeVersions[2], "tel-dome", 0, "", world.OnApril(1, 0).Add(second*time.Second), world.Fields{"x": x})
		w.CaughtUp(stream.Partition{Topic: "tel-dome"})
	}
	p := program.Launch(w, acceptingOffsets, testkit.Parsed(t, text))
	put(3800, 2) // This session is over by second 10,000, and waits for its grace.
	put(7000, 1)
	put(10000, 1)

	var rejoined atomic.Bool
	w.Fake.ControlKey(int16(kmsg.JoinGroup), func(kmsg.Request) (kmsg.Response, error, bool) {
		rejoined.Store(true)
		return nil, nil, false
	})
	w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.UnknownMemberID, Count: 1})
	w.Await("the worker joins again", rejoined.Load)
	put(10001, 1)
	if err := p.Stop(); err != nil {
		t.Error(err)
	}
	program.MustRun(w, text, program.WithRegistry(w))
	if got := w.Texts("out-tel-dome"); len(got) != 2 {
		t.Errorf("got %q, want a session for each x", got)
	}
}

// The registry fails while the start looks for the records that the flag is meant for, so the worker meets one of them.
func TestLostSchemaIsAcceptedAfterAnOutage(t *testing.T) {
	text := fmt.Sprintf(domeAndMount, minuteSums, "out-{topic}")
	w, _ := loseDomeSchema(t, text, 1)
	path := fmt.Sprint("/schemas/ids/", w.Register(domeVersions[1], "tel-dome"))
	var joined atomic.Bool
	w.Fake.ControlKey(int16(kmsg.JoinGroup), func(kmsg.Request) (kmsg.Response, error, bool) {
		joined.Store(true)
		return nil, nil, false
	})
	w.Source = failing(t, w.Source, http.StatusServiceUnavailable, func(r *http.Request) bool { return r.URL.Path == path && !joined.Load() })
	// If the mount commits first, that ends the effect of the flag, and the dome is excluded instead.
	if _, err := program.RunWith(w, text, func(c *kafka.Config) { program.WithRegistry(w)(c); acceptingOffsets(c) }); err == nil {
		wantStarts(w, "out-tel-dome", "0: 1", "120: 1", "360: 1", "3660: 1")
	}
	wantStarts(w, "out-tel-mount", allMinutes...)
}

// A run with --until-end has no later look, so it waits for a node of the registry that is behind, as its worker does.
func TestLaggingRegistryHasLostNoSchema(t *testing.T) {
	text := fmt.Sprintf(domeAndMount, minuteSums, "out-{topic}")
	w, restore := loseDomeSchema(t, text, 0)
	restore()
	path := fmt.Sprint("/schemas/ids/", w.Register(domeVersions[0], "tel-dome"))
	var asked atomic.Int32
	w.Source = failing(t, w.Source, 40403, func(r *http.Request) bool { return r.URL.Path == path && asked.Add(1) <= 4 })
	program.MustRun(w, text, program.WithRegistry(w), func(c *kafka.Config) { c.Timing.Schema = world.Patient })
	wantStarts(w, "out-tel-dome", allMinutes...)
}
