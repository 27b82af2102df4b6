package localrun

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// reading is a record of the counter x, at the middle of a minute.
type reading struct {
	minute int
	id, x  float64
}

// everyMinute returns readings of one series. A NaN stands for a minute without a reading.
func everyMinute(values ...float64) (all []reading) {
	for i, v := range values {
		if !math.IsNaN(v) {
			all = append(all, reading{minute: i, x: v})
		}
	}
	return all
}

// counted returns n values that begin with first, and grow by step modulo a value.
func counted(n int, first, step, modulus float64) (values []float64) {
	for i := range n {
		values = append(values, math.Mod(first+float64(i)*step, modulus))
	}
	return values
}

var never = math.Inf(1)

// fed gives a pipeline one poll of readings after the other, and returns the worker before its input has ended.
func fed(t *testing.T, settings string, polls ...[]reading) *driver {
	t.Helper()
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: t, format: json}, "+settings+"}}")
	d, err := newDriver(plan, map[string]int32{"t": 1}, nil, 1e18, false, func(*engine.Commit) error { return nil })
	offset := 0
	for i, readings := range polls {
		var events []testkit.Event
		for _, r := range readings {
			events = append(events, testkit.Event{At: int64(r.minute)*60e9 + 30e9, Numbers: map[string]float64{"id": r.id, "x": r.x}})
		}
		batch := testkit.BatchOf(plan, stream.Partition{Topic: "t"}, int64(offset), events, "x")
		offset += len(events)
		if err == nil {
			err = d.feed(1e18+int64(i+1)*60e9, true, []stream.Batch{*batch}, spans.News{})
		}
		if err == nil {
			err = d.Worker.Flush()
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// signsOf returns a line for each finding after the input has ended.
func signsOf(t *testing.T, settings string, polls ...[]reading) string {
	t.Helper()
	d := fed(t, settings, polls...)
	if err := d.finish(); err != nil {
		t.Fatal(err)
	}
	d.Worker.EndSymptoms()
	return signsSoFar(d)
}

func signsSoFar(d *driver) string {
	var lines []string
	for _, f := range d.Worker.Symptoms() {
		lines = append(lines, fmt.Sprintf("%s: %s", f.Code, f.Message))
	}
	return strings.Join(lines, "\n")
}

func matches(want, got string) bool { return regexp.MustCompile("^" + want + "$").MatchString(got) }

func wantSigns(t *testing.T, window, aggregate, want string, values ...float64) {
	t.Helper()
	got := signsOf(t, "window: "+window+", aggregates: {n: '"+aggregate+"'}", everyMinute(values...))
	if !matches(want, got) {
		t.Errorf("%s of %v in windows of %s: got %q, want %q", aggregate, values[:min(len(values), 20)], window, got, want)
	}
}

// setBackMeter grows by 1 a minute, and falls from 5990 to 5890 in the last minute of an hour.
var setBackMeter = slices.Concat(counted(119, 5872, 1, never), counted(130, 5890, 1, never))

// A few samples must be enough for these warnings. Another series closes the windows, and the input does not end.
func TestSignsOfARunningPipeline(t *testing.T) {
	f := func(window string, minutes int, want string, values ...float64) {
		t.Helper()
		later := []reading{{minute: len(values) + 2*minutes, id: 1}}
		d := fed(t, "group_by: id, window: "+window+", aggregates: {n: increase(x)}", everyMinute(values...), later, later)
		if got := signsSoFar(d); !matches(want, got) {
			t.Errorf("%v: got %q, want %q", values, got, want)
		}
	}
	f("1m", 1, "counter-set-back: .* from 1350 to 1003 .* -347.*", 1000, 1001, 1002, 1350, 1003, 1004)
	f("1h", 60, "counter-set-back: .* from 5990 to 5890 .*", setBackMeter...)
	for _, window := range []string{"1m", "10m"} {
		f(window, 10, "restart-in-steps: .* from 7000 to 1000 .*", 0, 3000, 7000, 7000, 1000, 0, 0, 3000)
		f(window, 10, `counter-corrected: .* from 3000 to 2800 .*"any_drop".*`, 1000, 2000, 3000, 2800, 3800)
		f(window, 10, `counter-wraps: .* 9464 instead of 10000.*increase\(wrapping\(x, 65536\)\).*`, 45000, 55000, 65000, 9464, 19464)
	}
}

func TestGrowthThatIsTakenBack(t *testing.T) {
	const setBack = "counter-set-back: .*"
	wantSigns(t, "2m", "increase(x)", "", 1000, 1001, 1350, 1003, 1004, 1005)
	wantSigns(t, "2m", "increase(x)", "", 1000, 1001, 900, 1003, 1004, 1005)
	wantSigns(t, "2m", "increase(x)", setBack, 1000, 1001, 1002, 900, 1004, 1005)
	wantSigns(t, "1m", "increase(x)", setBack, 1000, 1001, 400, 1002, 1003)
	wantSigns(t, "1m", "increase(x)", setBack, 5870, 5930, 5990, 5940, 6000, 6060)
	wantSigns(t, "1m", "increase(x, 1)", "", 1000, 1001, 1002, 1350, 1003, 1004)
	wantSigns(t, "1m", "increase(x, 1)", "", 1000, 1001, 1002, 400, 401, 402, 1006, 1007)
	wantSigns(t, "1m", "increase(x)", "", 4.1, 4.3, 4.5, 4.4, 4.5, 4.4, 4.4)
	wantSigns(t, "1m", "increase(x)", "", 9, 9.3, 9.6, 9.3, 9.6)

	// The second hour grows by more than it takes back.
	hidden := counted(180, 10_000, 50, never)
	hidden[59] += 2000
	wantSigns(t, "1h", "increase(x)", setBack+"\ncounter-jump: .*", hidden...)
}

func TestUnwatchedSeriesIsTakenBack(t *testing.T) {
	for _, settings := range []string{"aggregates: {n: increase(x)}", "operations: increase"} {
		for spike, want := range map[float64]string{0: "", 2: "", 348: "counter-set-back: .* id=1200 .* -347.*"} {
			var polls [][]reading
			for minute := range 5 {
				var readings []reading
				for id := range 1201 {
					readings = append(readings, reading{minute, float64(id), float64(1000 + minute)})
				}
				if minute == 2 {
					readings[1200].x += spike
				}
				polls = append(polls, readings)
			}
			if got := signsOf(t, "group_by: id, window: 1m, "+settings, polls...); !matches(want, got) {
				t.Errorf("%s, a spike of %v: got %q, want %q", settings, spike, got, want)
			}
		}
	}
}

func TestRestartsInSteps(t *testing.T) {
	wantSigns(t, "1h", "increase(x)", "restart-in-steps: .*", 6900, 6950, 7000, 1000, 0, 0)
	wantSigns(t, "1h", "increase(x)", "", 6900, 6950, 7000, 1000, 0, 0, 7010)
	wantSigns(t, "1h", "increase(x)", "", 0, 3000, 7000, 1000, 2000, 0, 3000)
	wantSigns(t, "1h", `increase(x, "any_drop")`, "", 0, 3000, 7000, 7000, 1000, 0, 0, 3000)
}

func TestSmallDropsThatRecur(t *testing.T) {
	// The process counts 5000 as it starts, which is far more than it counts later.
	var values []float64
	for run := range 30 {
		values = append(values, counted(8, float64(5000+run*7%10), 20, never)...)
	}
	// Several counters in one series drop in the same way, so the message about that leaves this cause to the help.
	wantSigns(t, "1h", "increase(x)", `counter-drops: .*`, values...)
	if !strings.Contains(strings.Join(finding.HelpFor(finding.CounterDrops).Remedies, " "), `"any_drop"`) {
		t.Error("the help does not name any_drop")
	}
	wantSigns(t, "1m", "increase(x)", `(?s).*"any_drop".*`, values...)
	wantSigns(t, "1m", `increase(x, "any_drop")`, "", values[:40]...)
}

func TestPooledMetersGetOneRemedy(t *testing.T) {
	var values []float64
	for i := range 120 {
		values = append(values, []float64{46_000, 45_000, 44_100}[i%3]+float64(i))
	}
	wantSigns(t, "1h", "increase(x)", `counter-drops: [^.]*\. If the records mix several counters, add [^.]* to series\.`, values...)
}

func TestWrapsWithoutWrapping(t *testing.T) {
	f := func(aggregate, advised string, values ...float64) {
		t.Helper()
		wantSigns(t, "1m", aggregate, "counter-wraps: .*"+regexp.QuoteMeta(advised)+".*", values...)
		wantSigns(t, "1m", advised, "", values...)
	}
	f("increase(x)", "increase(wrapping(x, 65536))", 65533, 65534, 65535, 0, 1)
	f("increase(x)", "increase(wrapping(x, 65536))", 32000, 32300, 32700, -32500, -32100)
	f("increase(x)", "increase(wrapping(x, 6553.6))", 6551.1, 6552.4, 6553.5, 1.1, 2.3)
	f("increase(x)", "increase(wrapping(x, 4294967296))", 4294960000, 4294963000, 4294966500, 2000, 5100)
	f("increase(x)", "increase(wrapping(x, 100000))", 99998.2, 99998.9, 99999.7, 0.3, 1.1)
	f("increase(x)", "increase(wrapping(x, 256))", 200, 220, 240, 4, 24)
	f("increase(x)", "increase(wrapping(x, 1000))", 963, 978, 993, 8, 23)
	f("rate(x, 200)", "rate(wrapping(x, 65536), 200)", 45000, 55000, 65000, 9464, 19464)
	f(`increase_if(x, id == 0, "any_drop")`, `increase_if(wrapping(x, 65536), id == 0, "any_drop")`, 45000, 55000, 65000, 9464)
	f("increase(wrapping(x, 65536))", "increase(wrapping(x, 10000))", 9700, 9800, 9900, 0, 100)
	f("increase(wrapping(x, 100000))", "increase(wrapping(x, 65536))", 65300, 65400, 65500, 64, 164)

	wantSigns(t, "1m", "increase(x)", "", 60000, 60100, 60200, 50, 150)
	wantSigns(t, "1h", "increase(x)", "", 0, 5000, 15000, 30000, 42000, 48000, 50000, 50000, 50000, 0, 0, 0, 4000)
	wantSigns(t, "1h", "increase(x)", "", 990, 992, 994, 996, 998, 0, 1002, 1004, 1006)
	wantSigns(t, "1m", "increase(x)", "", 850, 870, 930, 980, 10, 50)
	wantSigns(t, "1m", "increase(x, 1000)", "", 4294960000, 4294963000, 4294966500, 2000, 5100)
}

func TestDailyTotalsAreRarelyTakenForWraps(t *testing.T) {
	random, alarms := rand.New(rand.NewPCG(1, 2)), 0
	const sites = 40
	for range sites {
		var values []float64
		for range 10 {
			total, level := 0.0, 36+12*random.Float64() // A day ends at about 1000.
			for range 24 {
				total += math.Round(level * (0.5 + random.Float64()))
				values = append(values, total)
			}
		}
		if strings.Contains(signsOf(t, "window: 1h, aggregates: {n: increase(x)}", everyMinute(values...)), "counter-wraps") {
			alarms++
		}
	}
	if alarms > sites/20 {
		t.Errorf("%d of %d sites got the warning", alarms, sites)
	}
}

// Restarts of other series make a single drop doubtful, but must not hide a series that keeps wrapping.
func TestWrapsBesideRestarts(t *testing.T) {
	for _, wrappingID := range []float64{0, 1} {
		var all []reading
		for minute, x := range counted(24, 15_000, 11_000, 65536) {
			both := []reading{{minute, wrappingID, x + float64(minute%3*2000)}, {minute, 1 - wrappingID, float64(10 + minute%4*100)}}
			both[0].x = math.Mod(both[0].x, 65536)
			slices.SortFunc(both, func(a, b reading) int { return int(a.id - b.id) })
			all = append(all, both...)
		}
		if got := signsOf(t, "window: 1h, series: id, aggregates: {n: increase(x)}", all); !strings.Contains(got, "counter-wraps") {
			t.Errorf("series %v wraps: %s", wrappingID, got)
		}
	}
}

func TestNoDeltaForAValueThatWraps(t *testing.T) {
	var encoder []float64
	for i := range 200 {
		encoder = append(encoder, math.Mod(1<<32-3000+float64(100*i+900*(i%3)), 1<<32))
	}
	for _, aggregate := range []string{"increase(x)", "increase(wrapping(x, 4294967296))"} {
		got := signsOf(t, "window: 1h, aggregates: {n: '"+aggregate+"'}", everyMinute(encoder...))
		if strings.Contains(got, "delta") || !strings.Contains(got, "counter-drops") {
			t.Errorf("%s: %s", aggregate, got)
		}
	}
}

func TestWrapping(t *testing.T) {
	const call = "increase(wrapping(x, 65536))"
	var flickering, signed []float64
	for i := range 900 {
		flickering = append(flickering, float64((250+i/3+i%2)%256))
		signed = append(signed, float64(int16(i*7001)))
	}
	silence := slices.Repeat([]float64{math.NaN()}, 100)
	for _, window := range []string{"1m", "1h"} {
		wantSigns(t, window, call, "", counted(500, 0, 30_011, 65536)...)
		wantSigns(t, window, call, "", counted(500, 0, 977, 65536)...)
		wantSigns(t, window, call, "", signed...)
		wantSigns(t, window, "increase(wrapping(x, 256))", "", flickering...)
		wantSigns(t, window, "increase(wrapping(x, 65536), 600)", "", counted(500, 0, 30_011, 65536)...)
		wantSigns(t, window, call, "", slices.Concat(counted(9, 0, 1000, never), silence, counted(9, 9000, 1000, never))...)

		const missed = "counter-laps-missed: .*"
		wantSigns(t, window, call, missed, counted(9, 0, 40_000, 65536)...)
		wantSigns(t, window, call, missed, 1000, 2000, 3000, 43000, 44000, 45000)
		wantSigns(t, window, call, missed, slices.Concat(counted(9, 0, 1000, never), silence, counted(9, 109_000, 1000, 65536))...)
		wantSigns(t, window, call, "counter-wraps: .* has counted up to .*", counted(9, 63_000, 1000, never)...)
		wantSigns(t, window, call, "counter-jump: .* counted as 25636.*", 39700, 39800, 39900, 40000, 100, 200, 300)
	}
	wantSigns(t, "1h", call, "", 1000, 1001, 1002, 50_000, 1004, 1005)
	wantSigns(t, "1h", call, "", 1000, 1001, 1002, 999_999, 1004, 1005)
	wantSigns(t, "1h", call, "", 40_000, 40_001, 40_002, 40_003, 0, 40_005, 40_006)
}

func TestAdviceKeepsWrapping(t *testing.T) {
	wantSigns(t, "1m", "increase(wrapping(x, 65536))", `restarts-taken-back: .*increase\(wrapping\(x, 65536\), "any_drop"\).*`,
		20, 21, 22, 0, 20, 21, 22, 0, 20, 21)
	readings := everyMinute(counted(10, 1, 1, never)...)
	readings[5].id = 1
	got := signsOf(t, "window: 1m, aggregates: {n: 'increase(wrapping(id == 0 ? x : nil, 65536))'}", readings)
	if !strings.Contains(got, "increase_if(wrapping(x, 65536), id == 0)") {
		t.Errorf("got %q", got)
	}
}

func TestSampleThatOnlyARollupTakes(t *testing.T) {
	readings := everyMinute(counted(641, 1000, 1, never)...)
	for x, want := range map[float64]string{0: "counter-out-of-order: .*", 1010: ""} {
		late := []reading{{minute: 10, x: x}}
		for _, settings := range []string{"window: 1d", "window: 1h, rollups: [1d]"} {
			inTime := slices.Delete(slices.Clone(readings), 10, 11)
			got := signsOf(t, settings+", aggregates: {n: increase(x)}", inTime[:300], inTime[300:310], late, inTime[310:])
			if !matches(want, got) {
				t.Errorf("%s, a late reading of %v: got %q, want %q", settings, x, got, want)
			}
		}
	}
	wantSigns(t, "1m, rollups: [2m, 1h]", "increase(x)", "counter-set-back: .*", 1000, 1001, 1002, 1350, 1003, 1004)
}

func TestLateSampleAboveMaxRate(t *testing.T) {
	for _, by := range []float64{0, 150} {
		want := ""
		if by > 0 {
			want = "counter-out-of-order: .*"
		}
		readings := everyMinute(counted(200, 1000, 1, never)...)
		late := reading{minute: 50, x: 1050 + by}
		got := signsOf(t, "window: 1d, aggregates: {n: 'increase(x, 1)'}", slices.Delete(readings, 50, 51), []reading{late})
		if !matches(want, got) {
			t.Errorf("too high by %v: got %q, want %q", by, got, want)
		}
	}
}
