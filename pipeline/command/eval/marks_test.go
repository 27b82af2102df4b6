package eval

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// This file tests the warnings that single results get from their series and their values.

// markedResult has the value of the aggregate n in a result, and the codes of its warnings.
type markedResult struct{ value, codes string }

// evaluateMarks takes records such as "a@90=5", in which the device a reports x = 5 in minute 90. It returns the results by
// names such as "a@60", which have the start of the window. types is the content of sink.types.
func evaluateMarks(t *testing.T, settings, types, records string) map[string]markedResult {
	t.Helper()
	return evaluateMarksIn(t, settings, "types: {"+types+"}", records)
}

// evaluateMarksIn is evaluateMarks with any settings of the sink.
func evaluateMarksIn(t *testing.T, settings, ofSink, records string) map[string]markedResult {
	t.Helper()
	sink := "out"
	if strings.Contains(settings, "rollups") {
		sink = "'out-{size}'"
	}
	return evaluateSpecMarks(t, "pipelines: {p: {source: {topics: in, format: json, time: t}, "+settings+
		", sink: {topic: "+sink+", time: start, "+ofSink+"}}}", records)
}

// evaluateSpecMarks is evaluateMarks with a whole spec.
func evaluateSpecMarks(t *testing.T, specText, records string) map[string]markedResult {
	t.Helper()
	var input strings.Builder
	for record := range strings.FieldsSeq(records) {
		var id, value string
		var minute int
		if _, err := fmt.Sscanf(record, "%1s@%d=%s", &id, &minute, &value); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&input, `{"t":%d,"id":%q,"x":%s}`+"\n", midnight+60*minute, id, value)
	}
	plan := testkit.Parsed(t, specText)
	all := map[string]markedResult{}
	note := func(r *results.Record) error {
		fields := map[string]string{}
		for i, name := range r.Names {
			fields[name] = fmt.Sprint(r.Values[i])
		}
		var start float64
		_, err := fmt.Sscan(fields["time"], &start)
		all[fmt.Sprint(fields["id"], "@", (start-midnight)/60)] = markedResult{fields["n"], strings.Join(r.Warnings, ",")}
		return err
	}
	err := Run(t.Context(), []*planner.Plan{plan}, Options{
		Name: "marks", Input: strings.NewReader(input.String()), Result: note,
		Flush: func() error { return nil }, Note: func(spec.Error) {}, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil || len(all) == 0 {
		t.Fatalf("%s: %d results, %v", specText, len(all), err)
	}
	return all
}

// wantMarks checks that exactly the named results have a warning.
func wantMarks(t *testing.T, all map[string]markedResult, code, want string) {
	t.Helper()
	var marked []string
	for name, r := range all {
		if strings.Contains(r.codes, code) {
			marked = append(marked, name)
		}
	}
	slices.Sort(marked)
	if !slices.Equal(marked, slices.Sorted(strings.FieldsSeq(want))) {
		t.Errorf("%v have %s, want %s; all results: %v", marked, code, want, all)
	}
}

const (
	hourly      = "group_by: id, window: 1h, "
	hourlyEmpty = "group_by: id, window: {size: 1h, empty: true}, "
	ofIncrease  = "aggregates: {n: increase(x)}"
	ofIntegral  = "aggregates: {n: integral(x)}"
	ofRate      = "aggregates: {n: rate(x)}"
)

func TestRoundedLongsAreMarked(t *testing.T) {
	f := func(settings, types, want string) {
		t.Helper()
		const records = "a@0=4503599627370497 a@1=4503599627370498 b@0=9007199254740991 c@0=-9007199254740993 d@0=1e19"
		wantMarks(t, evaluateMarks(t, hourly+settings, types, records), "integers-rounded", want)
	}
	f("aggregates: {n: sum(x)}", "n: long", "a@0 c@0") // The value of d does not fit, and is null.
	f("operations: [sum]", "sum_x: long", "a@0 c@0")
	f("aggregates: {n: 'collect_list(x, 5)'}", "n: long", "c@0")
	f("aggregates: {n: sum(x), m: count()}", "m: long", "")
	f("aggregates: {n: sum(x)}", "n: double", "")
}

func TestDifferencesOfRoundedSamplesAreMarked(t *testing.T) {
	f := func(settings, want string) {
		t.Helper()
		const records = "a@0=1152921504606846976 b@0=9007199254740980 c@0=1e30 a@1=1152921504606846986 b@1=9007199254740990 c@1=2e30"
		wantMarks(t, evaluateMarks(t, settings, "", records), "integers-rounded", want)
	}
	for _, call := range []string{"increase(x)", "rate(x)", "delta(x)", "increase_if(x, true)", "increase(wrapping(x, 2^64)) / 8"} {
		f(hourly+"aggregates: {n: '"+call+"'}", "a@0")
	}
	f(hourly+"operations: [increase]", "a@0")
	f("series: id, window: 1h, "+ofIncrease, "@0")
	f("group_by: id, window: {session: 2h}, "+ofIncrease, "a@0")
	f(hourly+"top: {n: 1, by: n}, "+ofIncrease, "c@0")
	f(hourlyEmpty+"aggregates: {n: time_weighted_mean(x)}", "") // Like mean and last, it is right to 15 digits.
}

func TestInfinitiesAreMarkedIfTheSinkLacksThem(t *testing.T) {
	f := func(settings, sink, want string) {
		t.Helper()
		const records = "a@0=0 a@1=4 b@0=4"
		wantMarks(t, evaluateMarksIn(t, hourly+settings, sink, records), "values-missing", want)
	}
	const speed = "aggregates: {n: max(100 / x)}"
	for _, format := range []string{"format: json", "format: influx"} {
		f(speed, format, "a@0")
		f("aggregates: {n: min(-100 / x)}", format, "a@0")
		f(speed, format+", types: {n: double}", "a@0")
		f(speed, format+", types: {n: string}", "")
		f("aggregates: {n: min(100 / x), m: max(0 / x)}", format, "")
	}
	f(speed, "format: avro", "")
	f("aggregates: {n: 'collect_list(100 / x, 5)'}", "format: json", "a@0")
	f("aggregates: {n: 'collect_list(100 / x, 5)'}", "format: avro", "")

	// The sum of these numbers is too large for a double.
	wantMarks(t, evaluateMarks(t, hourly+"operations: [sum]", "", "a@0=1e308 a@1=1e308 b@0=1e308"), "values-missing", "a@0")
	arrays := "pipelines: {p: {source: {topics: in, format: json, time: t, fields: ['x[:]']}, " + hourly + "operations: [sum], sink: {time: start}}}"
	wantMarks(t, evaluateSpecMarks(t, arrays, "a@0=[1,1e308] a@1=[1,1e308] b@0=[1,1e308]"), "values-missing", "a@0")
}

// A day in a double is often a few microseconds short of the hour for which it stands.
func TestFormulasForDaysGiveEachHourOneSample(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/guides/formats.md")
	ofGuide := regexp.MustCompile("`([^`]*)` for Julian dates").FindSubmatch(guide)
	if err != nil || ofGuide == nil {
		t.Fatalf("the guide has no formula for Julian dates: %v", err)
	}
	f := func(formula string, unixEpoch float64) {
		t.Helper()
		var records string
		for hour := range 24 {
			records += fmt.Sprintf("a@0=%f ", unixEpoch+float64(midnight+3600*hour)/86400)
		}
		text := "pipelines: {p: {source: {topics: in, format: json, derive: {jd: x, at: '" + formula + "'}, time: at}, " + hourly +
			"aggregates: {n: count()}, sink: {time: start}}}"
		if all := evaluateSpecMarks(t, text, records); len(all) != 24 {
			t.Errorf("%s gives %d hours, want 24", formula, len(all))
		}
	}
	f(string(ofGuide[1]), 2440587.5)
	for _, unixEpoch := range []float64{2440587.5, 40587, 25569, 0} {
		_, advised := stream.OtherEpoch(int64((unixEpoch+midnight/86400)*1e9), midnight*1e9, "jd")
		f(advised, unixEpoch)
	}
}

func TestNegativeIncreasesAreMarked(t *testing.T) {
	f := func(settings, records, want string) {
		t.Helper()
		wantMarks(t, evaluateMarks(t, settings, "", records), "counter-corrected", want)
	}
	const replaced = "a@10=40000 b@10=5 a@70=30581 b@70=20000 a@130=30590"
	f(hourly+ofIncrease, replaced, "a@60")
	f(hourly+"operations: [rate]", replaced, "a@60")
	f(hourly+"aggregates: {n: 'abs(increase_if(x, x > 0))'}", replaced, "a@60")
	f(hourly+"rollups: [1d], "+ofIncrease, "a@70=40000 a@130=30581", "a@0 a@120")
	f("series: id, window: 1h, "+ofIncrease, replaced, "@60") // The sum of both meters is positive.
	f("group_by: id, window: {session: 2h}, "+ofIncrease, replaced, "a@10")
	f(hourly+"aggregates: {n: delta(x), m: 'increase(x, 0.01)'}", replaced, "")

	f(hourly+ofIncrease, "a@0=42.13 b@0=42.13 c@0=999 a@70=42.11 b@70=42.10 c@70=3", "b@60")
	f(hourly+ofIncrease, "a@0=1000 a@10=900 a@20=1001", "")

	// One step of a coarse or scaled counter is a flicker too, unlike a fall between round numbers or one that is no step.
	f(hourly+ofIncrease, "a@0=30.6 b@0=30.7 c@0=0.9 a@70=30.3 b@70=30.4 c@70=0.6", "b@60 c@60")
	f(hourly+ofIncrease, "a@0=40000 b@0=40000 a@70=39900 b@70=39970", "a@60 b@60")
	f(hourly+ofIncrease, "a@0=5005000 a@70=5000000", "a@60")
	for _, scaled := range []string{"x*40", "x/3600"} {
		f(hourly+"aggregates: {n: increase("+scaled+")}", "a@0=4213 b@0=4213 a@70=4212 b@70=4210", "b@60")
	}

	// The fall has cost a the first place, whereas having judges each group by itself.
	const overtaken = "a@10=40000 b@10=5 a@65=45000 a@70=30581 b@70=20 a@130=30590"
	f(hourly+"top: {n: 1, by: n}, "+ofIncrease, overtaken, "b@60")
	f(hourly+"having: n > 0, "+ofIncrease, overtaken, "")

	const thenSilent = "a@10=40000 a@110=30581 b@400=1"
	f(hourlyEmpty+ofIncrease, thenSilent, "a@60")
	f(hourlyEmpty+ofRate, thenSilent, "a@60 a@120 a@180")
	f(hourlyEmpty+ofRate, "a@10=42.01 a@110=42 b@400=1", "")
}

func TestOutdatedSamplesAreMarked(t *testing.T) {
	f := func(settings, records, want string) {
		t.Helper()
		wantMarks(t, evaluateMarks(t, settings, "", records), "bad-records", want)
	}
	const heater = `a@10=2000 b@20=5 a@30="off" b@40=6 a@250=2100 b@310=7`
	f(hourlyEmpty+"max_gap: 3650d, "+ofIntegral, heater, "a@0 b@0 a@60 a@120 a@180 a@240")
	f(hourlyEmpty+"max_gap: 2h, "+ofIntegral, heater, "a@0 b@0 a@60 a@120")
	f(hourlyEmpty+ofIncrease, heater, "a@0 b@0 a@240")
	f(hourlyEmpty+"max_gap: 235m, "+ofIncrease, heater, "a@0 b@0")
	f(hourlyEmpty+ofRate, heater, "a@0 b@0 a@60 a@120 a@240")
	f(hourlyEmpty+"aggregates: {n: sum(x)}", heater, "a@0 b@0")
	f(hourly+ofIntegral, `a@10=2000 a@30="off" a@60=0`, "a@0")

	// The group that top leaves out might have been the first.
	f(hourlyEmpty+"top: {n: 1, by: n}, "+ofIntegral, `a@10=0 a@30="on" b@40=6 a@70=0 b@130=6`, "b@0 b@60")

	// A switch can flip twice at one time, whereas meters that are read together have one reading each.
	const together = `a@10=1 b@10=1 b@30=2 a@30="?" a@70=3 b@70=3`
	f(hourly+ofIncrease, together, "a@0 b@0 a@60")
	f(hourly+ofIntegral, together, "a@0 b@0 a@60 b@60")
}

// Any device may have sent the bad record. So a later result has to be marked exactly if a good record of its own device,
// at the same time, would have changed it.
func TestOutdatedSamplesByTheTruth(t *testing.T) {
	for seed := range uint64(testsize.Seeds(16, 400)) {
		d := rand.New(rand.NewPCG(seed, 1))
		function := []string{"integral", "time_weighted_mean", "increase", "delta"}[seed%4]
		settings := fmt.Sprintf("group_by: id, window: {size: 1h, advance: %dm, empty: true}, aggregates: {n: %s(x)}",
			60/(1+d.IntN(3)), function)
		report := func(id rune, minute int) string { return fmt.Sprintf("%c@%d=%d ", id, minute, 9000+minute) }
		badAt := 5 + 10*d.IntN(30)
		var withBad, withGood string
		for minute := 0; minute < 600; minute += 5 {
			for _, id := range "abc" {
				if minute == badAt {
					withBad += fmt.Sprintf(`%c@%d="?" `, id, minute)
					withGood += report(id, minute)
				} else if minute == 0 || d.IntN(20) == 0 {
					withBad += report(id, minute)
					withGood += report(id, minute)
				}
			}
		}
		truth := evaluateMarks(t, settings, "", withGood)
		for name, got := range evaluateMarks(t, settings, "", withBad) {
			var start int
			if _, err := fmt.Sscan(name[len("a@"):], &start); err != nil {
				t.Fatal(err)
			}
			hasBad := start <= badAt && badAt < start+60
			if want := hasBad || got.value != truth[name].value; want != (got.codes == "bad-records") {
				t.Errorf("seed %d, %s: %s is %v, and the truth is %v", seed, settings, name, got, truth[name])
			}
		}
	}
}
