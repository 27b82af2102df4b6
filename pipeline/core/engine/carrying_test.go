package engine

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// meter is a broker with one partition of counters and a state topic, and a clock that each poll moves on
// by a second. Its times count from meterEpoch.
type meter struct {
	state.Memory
	plan      *planner.Plan
	log       []testkit.Event
	committed map[stream.Partition]checkpoint.Committed
	topic     checkpoint.TopicMark // changes when the topic is recreated
	results   []string
	now, next int64
	events    []Event
	resumed   bool
	worker    *Worker
}

const meterEpoch = int64(1_700_000_000e9)

var meterPartition = stream.Partition{Topic: "mount-az"}

// start starts a worker whose spec has windows of 10 s, an idle of 2 s, and the increase of x.
func (m *meter) start(t *testing.T, accept bool, change func(*spec.Pipeline)) error {
	t.Helper()
	m.plan = testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Operations, p.Aggregates = nil, []spec.Named{{Name: "n", Text: "increase(x)"}}
		p.Window, p.Idle = spec.Window{Size: 10 * time.Second}, 2*time.Second
		if change != nil {
			change(p)
		}
	})
	ids := []stream.Partition{meterPartition}
	committed := map[stream.Partition]checkpoint.Committed{meterPartition: {Offset: -1}}
	maps.Copy(committed, m.committed)
	commit := committed[meterPartition]
	commit.Topic = m.topic
	committed[meterPartition] = commit
	positions, err := m.plan.Locate(ids, committed, checkpoint.Origin{Now: meterEpoch + m.now, AcceptOffsets: accept}, m)
	if err == nil {
		m.events = []Event{Synced{Owned: ids, Counts: map[string]int32{meterPartition.Topic: 1}}, Assigned{Positions: positions}}
		m.next, m.resumed, m.worker = positions[0].Checkpoint.Replay, false, NewWorker(m.plan, m, false)
	}
	return err
}

// run writes a value of x for each port, and runs the worker for some seconds.
func (m *meter) run(seconds int, values ...float64) error {
	for port, x := range values {
		m.log = append(m.log, testkit.Event{At: meterEpoch + m.now, Numbers: map[string]float64{"x": x, "y": 2 * x, "port": float64(port)}})
	}
	for range seconds {
		if err := m.worker.Step(); err != nil {
			return err
		}
	}
	return nil
}

func (m *meter) end() stream.End {
	return stream.End{Stable: int64(len(m.log)), High: int64(len(m.log)), Asked: meterEpoch + m.now}
}

func (m *meter) Poll(r Request) (Fetch, error) {
	f := Fetch{Now: meterEpoch + m.now, State: m.Extent(), Events: m.events, Ends: map[stream.Partition]stream.End{meterPartition: m.end()}}
	if m.resumed = m.resumed || len(r.Resume) > 0; m.resumed && m.next < int64(len(m.log)) {
		f.Batches = []stream.Batch{*testkit.BatchOf(m.plan, meterPartition, m.next, m.log[m.next:])}
		m.next = int64(len(m.log))
	}
	m.now, m.events = m.now+1e9, nil
	return f, nil
}

func (m *meter) Commit(c *Commit) (bool, error) {
	m.Append(c.State...)
	m.committed = map[stream.Partition]checkpoint.Committed{meterPartition: {Offset: c.Offsets[0].At, Metadata: c.Offsets[0].Metadata}}
	for _, r := range c.Results {
		m.results = append(m.results, fmt.Sprint((r.Start-meterEpoch)/1e9, ":", r.Count, r.Aggregates))
	}
	return true, nil
}

func (m *meter) Bounds([]stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	return map[stream.Partition]checkpoint.Bounds{meterPartition: {End: m.end()}}, nil
}

func (m *meter) AtTime(_ []stream.Partition, at int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	found := checkpoint.TimedOffset{Offset: int64(len(m.log)), Time: stream.None}
	if i := slices.IndexFunc(m.log, func(e testkit.Event) bool { return e.At >= at }); i >= 0 {
		found = checkpoint.TimedOffset{Offset: int64(i), Time: m.log[i].At}
	}
	return map[stream.Partition]checkpoint.TimedOffset{meterPartition: found}, nil
}

func (m *meter) Newest([]stream.Partition) (map[stream.Partition]int64, error) {
	return map[stream.Partition]int64{meterPartition: meterEpoch + m.now}, nil
}

// wants fails unless all steps have succeeded, and these are the results since the last call.
func (m *meter) wants(t *testing.T, results string, steps ...error) {
	t.Helper()
	for i, err := range steps {
		if err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
	}
	if got := strings.Join(m.results, ", "); got != results {
		t.Fatalf("got %s, want %s", got, results)
	}
	m.results = nil
}

func refuses(t *testing.T, err error, says string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), says) {
		t.Fatalf("got %v, want an error with %q", err, says)
	}
}

func TestLostCarryStopsUntilItIsAccepted(t *testing.T) {
	for name, harm := range map[string]func(*meter){
		"trimmed": func(m *meter) { m.Trim(m.Extent().End) },
		"damaged": func(m *meter) { m.Damage(0) },
	} {
		t.Run(name, func(t *testing.T) {
			m := &meter{}
			m.wants(t, "0:1 [0]", m.start(t, false, nil), m.run(20, 100))
			harm(m)
			refuses(t, m.start(t, false, nil), "use --accept-offsets once")
			m.wants(t, "", m.start(t, true, nil), m.run(10))
			m.wants(t, "30:1 [0], 50:1 [5]", m.start(t, false, nil), m.run(20, 110), m.run(20, 115))
		})
	}
}

func TestCarryIsWrittenAgainBeforeRetentionRemovesIt(t *testing.T) {
	m, week := &meter{}, func(p *spec.Pipeline) { p.MaxGap = 7 * 24 * time.Hour }
	m.wants(t, "0:1 [0]", m.start(t, false, week), m.run(20, 100))
	old := m.Extent().End
	m.now += state.Refresh
	m.wants(t, "", m.run(20))
	m.Trim(old)
	m.wants(t, "86440:1 [7]", m.start(t, false, week), m.run(20, 107))
}

// An argument keeps its samples through other changes of aggregates, but not through a time without it.
func TestChangedAggregatesKeepTheirCarry(t *testing.T) {
	of := func(fields ...string) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) {
			p.Series, p.Aggregates = []string{"port"}, nil
			for _, f := range fields {
				p.Aggregates = append(p.Aggregates, spec.Named{Name: "n" + f, Text: "increase(" + f + ")"})
			}
		}
	}
	m := &meter{}
	ports := append([]float64{100}, make([]float64, 29)...) // so many that no delta outweighs the base
	m.wants(t, "0:30 [0]", m.start(t, false, of("x")), m.run(20, ports...))
	m.wants(t, "20:1 [0 1]", m.start(t, false, of("y", "x")), m.run(20, 101))
	m.wants(t, "40:1 [4]", m.start(t, false, of("y")), m.run(20, 103))
	m.wants(t, "60:1 [0 8]", m.start(t, false, of("x", "y")), m.run(20, 107))
}

func aggregate(text string) func(*spec.Pipeline) {
	return func(p *spec.Pipeline) { p.Aggregates[0].Text, p.Series = text, []string{"port"} }
}

// Each window is that of another worker.
func TestGlitchIsTakenBackAfterARestart(t *testing.T) {
	for text, want := range map[string]string{
		"increase(x)":              "0:1 [0], 20:1 [1], 40:1 [98999], 60:1 [-98998]",
		"increase(x) + delta(x)*0": "0:1 [0], 20:1 [1], 40:1 [98999], 60:1 [-98998]",
		"delta(x)*0 + increase(x)": "0:1 [0], 20:1 [1], 40:1 [98999], 60:1 [-98998]",
		"increase(x, 1)":           "0:1 [0], 20:1 [1], 40:1 [0], 60:1 [1]",
		"increase_if(x, y < 1999)": "0:1 [0], 20:1 [1], 40:1 [0], 60:1 [0]",
	} {
		m, steps := &meter{}, []error(nil)
		for _, x := range []float64{999, 1000, 99999, 1001} {
			steps = append(steps, m.start(t, false, aggregate(text)), m.run(20, x))
		}
		m.wants(t, want, steps...)
	}
}

func TestNewRuleStartsFromTheLastSample(t *testing.T) {
	m := &meter{}
	m.wants(t, "0:1 [0]", m.start(t, false, aggregate("increase(x)")), m.run(20, 100))
	m.wants(t, "20:1 [2]", m.start(t, false, aggregate("increase(x, 1)")), m.run(20, 102))
	m.wants(t, "40:1 [3]", m.start(t, false, aggregate("increase_if(x, y > 0)")), m.run(20, 105))
	m.wants(t, "60:1 [4]", m.start(t, false, aggregate("increase(x)")), m.run(20, 109))
}

func TestOtherModulusStartsFromTheLastSample(t *testing.T) {
	m := &meter{}
	m.wants(t, "0:1 [0]", m.start(t, false, aggregate("increase(x)")), m.run(20, 250))
	m.wants(t, "20:1 [10]", m.start(t, false, aggregate("increase(wrapping(x, 256))")), m.run(20, 4))
	m.wants(t, "40:1 [76]", m.start(t, false, aggregate("increase(wrapping(x, 256))")), m.run(20, 80))
	m.wants(t, "60:1 [25]", m.start(t, false, aggregate("increase(wrapping(x, 100))")), m.run(20, 5))
	m.wants(t, "80:1 [2]", m.start(t, false, aggregate("increase(x)")), m.run(20, 7))
}

// Without the level, the return from the false 0 would count as growth of 40002.
func TestAddedModulusKeepsTheLevelOfAGlitch(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"increase(x)", "increase(wrapping(x, 65536))", "1"},
		{"increase(x, 5)", "increase(wrapping(x, 65536), 5)", "1"},
		{"increase(x) + increase(x, 5)", "increase(wrapping(x, 65536))", "1"},
		{"increase(x, 5) + increase(x)", "increase(wrapping(x, 65536)) + increase(x)", "2"},
	} {
		m, steps := &meter{}, []error(nil)
		for _, x := range []float64{40000, 40001, 0} {
			steps = append(steps, m.start(t, false, aggregate(c.before)), m.run(20, x))
		}
		m.results = nil
		m.wants(t, "60:1 ["+c.want+"]", append(steps, m.start(t, false, aggregate(c.after)), m.run(20, 40002))...)
	}
}

// The wrap is followed by a dip back across it. The plain counter has counted 10 for the wrap, and the other one 20.
func TestCounterWithAModulusKeepsItsOwnState(t *testing.T) {
	for _, text := range []string{"increase(wrapping(x, 100)) + 0 * increase(x)", "0 * increase(x) + increase(wrapping(x, 100))"} {
		m, steps := &meter{}, []error(nil)
		for _, x := range []float64{89, 90, 10, 90} {
			steps = append(steps, m.start(t, false, aggregate(text)), m.run(20, x))
		}
		m.wants(t, "0:1 [0], 20:1 [1], 40:1 [20], 60:1 [-20]", steps...)
	}
}

// Each window is that of another worker, and the last false reading is two restarts after the leap.
func TestRefusedLeapIsUndoneAfterARestart(t *testing.T) {
	m, steps := &meter{}, []error(nil)
	for _, x := range []float64{1001, 1002, 400, 401, 402, 1006} {
		steps = append(steps, m.start(t, false, aggregate("increase(x, 1)")), m.run(20, x))
	}
	m.wants(t, "0:1 [0], 20:1 [1], 40:1 [0], 60:1 [1], 80:1 [1], 100:1 [2]", steps...)
}

func TestBaselineZeroNeverCountsAnOldCounterWhole(t *testing.T) {
	zero := func(text string) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) { aggregate(text)(p); p.Baseline = spec.BaselineZero }
	}
	m := &meter{}
	m.wants(t, "0:1 [0]", m.start(t, false, zero("increase(x)")), m.run(20, 100))
	m.wants(t, "20:2 [41]", m.start(t, false, zero("increase(x)")), m.run(20, 101, 40))
	m.wants(t, "40:2 [0]", m.start(t, false, zero("increase(y)")), m.run(20, 102, 41))
	m.wants(t, "60:3 [14]", m.start(t, false, zero("increase(y)")), m.run(20, 103, 42, 5))
	m.Trim(m.Extent().End)
	m.wants(t, "80:3 [0]", m.start(t, true, zero("increase(y)")), m.run(20, 104, 43, 6))
}

func TestDifferencesOutlastALongSilence(t *testing.T) {
	const day = int64(24 * time.Hour)
	m, few := &meter{}, func(p *spec.Pipeline) { p.Series, p.MaxSamples = []string{"port"}, 100 }
	m.wants(t, "0:8 [0]", m.start(t, false, few), m.run(20, make([]float64, 8)...))
	for port := range 3 { // the silent ones do not count against max_samples
		m.now += 20 * day
		m.log = append(m.log, testkit.Event{At: meterEpoch + m.now, Numbers: map[string]float64{"x": 5, "port": float64(100 + port)}})
		m.wants(t, fmt.Sprint(m.now/1e9, ":1 [0]"), m.run(20))
	}
	m.wants(t, fmt.Sprint(m.now/1e9, ":1 [7]"), m.start(t, false, few), m.run(20, 7))
	m.now += 3 * day
	m.wants(t, fmt.Sprint(m.now/1e9, ":2 [1]"), m.run(20, 8, 9))
}

func TestTooManySeriesStopThePipeline(t *testing.T) {
	limited := func(samples int64, gap time.Duration) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) { p.Series, p.MaxSamples, p.MaxGap = []string{"port"}, samples, gap }
	}
	m := &meter{}
	m.wants(t, "", m.start(t, false, limited(100, 0)))
	refuses(t, m.run(20, make([]float64, 20)...), "the last samples of 20 series")
	m.wants(t, "0:20 [0]", m.start(t, false, limited(1000, 0)), m.run(5))
	m.wants(t, "", m.start(t, false, limited(100, time.Second)), m.run(5))
}

func TestSilentTopicHasEmptyWindowsByTheClock(t *testing.T) {
	m, empty := &meter{}, func(p *spec.Pipeline) { p.Window.Empty, p.MaxGap = true, 35*time.Second }
	m.wants(t, "0:1 [0]", m.start(t, false, empty), m.run(21, 100))
	m.wants(t, "10:0 [0]", m.run(10))
	m.wants(t, "20:0 [0], 30:0 [0]", m.start(t, false, empty), m.run(100))
	if closed := m.worker.CommittedThrough(meterPartition) - meterEpoch; closed != 40e9 {
		t.Errorf("closed-through is at %d ns, want the end of the last window with a known group", closed)
	}
}

func TestHeldSamplesCountAgainstMaxSamples(t *testing.T) {
	m := &meter{}
	m.wants(t, "", m.start(t, false, func(p *spec.Pipeline) { p.Aggregates[0].Text, p.MaxSamples = "integral(x)", 150 }), m.run(3))
	refuses(t, m.run(1, make([]float64, 100)...), "integral take 200 values")
}

// With 40 points, a state has accumulators, and with 2 it keeps its records.
func TestStartTimesOfOTLP(t *testing.T) {
	for _, points := range []int{2, 40} {
		for monotonic, want := range map[float64]int{1: 7 * points, math.NaN(): 0} { // a gauge's start time means nothing
			m, step := &meter{}, int64(8e9)/int64(points)
			otlp := func(p *spec.Pipeline) { p.Sources[0].Format = spec.FormatOTLP }
			for _, window := range []string{"0:", "20:"} {
				err := m.start(t, false, otlp)
				for i := range int64(points) {
					at := meterEpoch + m.now + i*step
					m.log = append(m.log, testkit.Event{At: at + step, Numbers: map[string]float64{"x": 7, "start_time": float64(at), "monotonic": monotonic}})
				}
				m.wants(t, fmt.Sprintf("%s%d [%d]", window, points, want), err, m.run(20))
			}
		}
	}
}

// The sensor is silent when time is set in another source. An alert on its empty windows must still fire.
func TestEmptyWindowsGoOnWhenAnotherSourceChangesItsTime(t *testing.T) {
	withOtherSource := func(field *spec.TimeField) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) {
			p.Window.Empty = true
			p.Sources = append(p.Sources, spec.Source{Path: "sources[1]", Topics: []string{"other"}, Time: field})
		}
	}
	m := &meter{}
	m.wants(t, "0:1 [0], 10:0 [0]", m.start(t, false, withOtherSource(nil)), m.run(25, 100))
	m.wants(t, "20:0 [0], 30:0 [0]", m.start(t, false, withOtherSource(&spec.TimeField{Field: "at", Unit: spec.Milliseconds})), m.run(20))
}

// The new topic has no record yet, so only the carry knows when the sensor was last heard.
func TestEmptyWindowsGoOnWhenTheTopicIsRecreated(t *testing.T) {
	empty := func(p *spec.Pipeline) { p.Window.Empty = true }
	m := &meter{topic: 1}
	m.wants(t, "0:1 [0], 10:0 [0]", m.start(t, false, empty), m.run(25, 100))
	m.topic++
	m.log = nil
	m.wants(t, "20:0 [0], 30:0 [0]", m.start(t, false, empty), m.run(20))
}
