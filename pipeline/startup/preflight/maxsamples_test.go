package preflight_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file compares plan's estimate for max_samples with what a worker needs. planlimits_test.go loads the records.

// readingOf returns a record for tel-0 that a device sends some ms after loadedHour, and whose event time is late ms earlier.
func readingOf(device, sent, late int) *kgo.Record {
	millis := world.LoadedHour + int64(sent)
	value := fmt.Appendf(nil, `{"at":%d,"device":"d%d","x":1}`, millis-int64(late), device)
	return &kgo.Record{Topic: "tel-0", Timestamp: time.UnixMilli(millis), Value: value}
}

// wantStopAtMaxSamples checks that a worker either stops because of max_samples, or runs without an error.
func wantStopAtMaxSamples(w *world.World, text string, stops bool) {
	w.T.Helper()
	_, err := program.RunAll(w, text, 1, false)
	if (err != nil) != stops || err != nil && !strings.Contains(err.Error(), "max_samples") {
		w.T.Errorf("the worker ends with %v", err)
	}
}

// Workers establish that a case needs more than 90% of some number of values, and at most 110%. Then plan has to warn if
// that is a quarter above the limit, and must not if it is half of it.
func TestPlanForeseesMaxSamples(t *testing.T) {
	const plain, wave = `"x":1,"y":2,"z":null`, `"x":1,"wave":[1,2,null,4,5]`
	inBursts := func(i int) int { return i/1200*60_000 + i%1200/10 }
	afterAStray := func(i int) int {
		if i == 0 {
			return -30 * 86_400_000
		}
		return i * 20
	}
	afterAGap := func(i int) int {
		if i < 200 {
			return i*1000 - 2*86_400_000
		}
		return (i - 200) * 5
	}
	// Each of 200 devices has a clock that is up to 5 s wrong, which is more than the last records span.
	skewed := func(seed uint64) func(int) int {
		skews := rand.New(rand.NewPCG(seed, 1)).Perm(200)
		return func(i int) int { return i*4 + skews[i%200]*50 - 5000 }
	}
	const forSkews = "window: {size: 1m, grace: 10s}, operations: median"
	for name, c := range map[string]struct {
		topics, records  int // The records of each topic end just before a window does.
		early            int // If it is not 0, plan is also asked when each topic has only this many.
		ms               func(int) int
		rest             string
		source, settings string
		need             int
	}{
		"numbers":     {1, 3000, 250, world.AtHertz(50), plain, "", "window: 1m, operations: [q1, median]", 6000},
		"slow":        {1, 60, 8, world.AtHertz(1), plain, "", "window: 1m, operations: median", 120},
		"fast":        {1, 12_000, 4000, world.AtHertz(2000), plain, "", "window: 6s, operations: median", 24_000},
		"each":        {3, 1200, 100, world.AtHertz(20), wave, `fields: ["*", "*[:]"]`, "window: 1m, operations: median", 18_000},
		"all":         {1, 1200, 100, world.AtHertz(20), wave, `fields: "*[*]"`, "window: 1m, operations: q3", 4800},
		"aggregates":  {1, 1200, 100, world.AtHertz(20), wave, "", "window: 1m, aggregates: {a: 'median(wave[*])', b: 'q1(x)', c: 'max(x + 1)'}", 6000},
		"rollup":      {2, 3000, 250, world.AtHertz(50), plain, "", "window: 1s, rollups: [10s, 1m], operations: median", 12_000},
		"groups":      {1, 3000, 600, world.AtHertz(50), plain, "", "window: 1m, group_by: device, operations: median", 6000},
		"where":       {1, 3000, 600, world.AtHertz(50), plain, `where: 'at % 100 == 0'`, "window: 1m, operations: median", 1200},
		"overlapping": {1, 3000, 250, world.AtHertz(50), plain, "", "window: {size: 1m, advance: 10s, grace: 0s}, operations: median", 6000},
		"bursts":      {1, 6000, 0, inBursts, plain, "", "window: 5m, group_by: device, operations: median", 12_000},
		"stray":       {1, 3000, 600, afterAStray, plain, "", "window: 1m, operations: median", 6000},
		"gap":         {1, 12_200, 4200, afterAGap, plain, "", "window: 1m, operations: median", 24_000},
		"skews 1":     {1, 18_000, 0, skewed(1), `"x":1`, "", forSkews, 17_000},
		"skews 2":     {1, 18_000, 0, skewed(7), `"x":1`, "", forSkews, 17_000},
		"skews 3":     {1, 18_000, 0, skewed(14), `"x":1`, "", forSkews, 17_000},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			limited := func(name string, limit int) string {
				return world.OfLoaded(name, c.source, fmt.Sprint(c.settings, ", max_samples: ", limit))
			}
			low := c.need * 9 / 10
			high := c.need * 11 / 10
			loadAndPlan := func(from, to int) {
				for i := range c.topics {
					w.Load(fmt.Sprint("tel-", i), from, to, c.ms, c.rest)
				}
				world.AwaitLoaded(c.ms(to - 1))
				if !strings.HasPrefix(program.Planned(w, limited("p", high*4/5), finding.TooManySamples), "warning: ") {
					t.Errorf("after %d records, plan does not warn", to)
				}
				if got := program.Planned(w, limited("p", 2*low), finding.TooManySamples); got != "" {
					t.Errorf("after %d records: %s", to, got)
				}
			}
			for i := range c.topics {
				w.Create(fmt.Sprint("tel-", i), nil)
			}
			if c.early > 0 {
				loadAndPlan(0, c.early)
			}
			loadAndPlan(c.early, c.records)
			if _, err := program.RunAll(w, limited("low", low), 1, false); err == nil || !strings.Contains(err.Error(), "max_samples") {
				t.Errorf("a worker with room for %d values: %v", low, err)
			}
			if _, err := program.RunAll(w, limited("high", high), 1, false); err != nil {
				t.Errorf("a worker with room for %d values: %v", high, err)
			}
		}))
	}
}

// Each of four topics has ended with an hour of 1,200 values. Whether a worker holds them together depends on when it
// closes the last window of each.
func TestMaxSamplesOfTopicsThatHaveEnded(t *testing.T) {
	const hour, day = 3_600_000, 86_400_000
	const oneSink, ownSinks = "sink: out", `sink: "out-{topic}"`
	for name, c := range map[string]struct {
		apart, into int // ms between the ends of the topics, and by which they reach into another hour
		settings    string
		want        string
		stops       bool // in a run to the end of the topics, which leaves the last windows open
	}{
		"one sink":              {day, 0, oneSink, "note: ", false},
		"successive hours":      {hour, 0, oneSink, "note: ", false},
		"the same hour":         {0, 0, oneSink, "warning: ", true},
		"own sinks":             {day, 0, ownSinks, "note: ", true}, // It depends on how fast they are read.
		"small last windows":    {day, hour / 10, ownSinks, "note: ", false},
		"never idle":            {day, 0, ownSinks + `, idle: "off"`, "warning: ", true},
		"never idle, but small": {day, hour / 10, ownSinks + `, idle: "off"`, "note: ", false},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			for n := range 4 {
				topic := fmt.Sprint("tel-", n)
				w.Create(topic, nil)
				w.Load(topic, 0, 2400, func(i int) int { return n*c.apart - 30*day + c.into + i*3000 }, `"x":1`)
			}
			text := `pipelines: {p: {source: {topics: "tel-*", format: json, time: {field: at, unit: ms}}, ` +
				`window: 1h, operations: median, max_samples: 3000, ` + c.settings + "}}"
			if got := program.Planned(w, text, finding.TooManySamples); !strings.HasPrefix(got, c.want) {
				t.Errorf("got %q, want a %s", got, c.want)
			}
			wantStopAtMaxSamples(w, text, c.stops)
		}))
	}
}

// A short history that has ended fills no window, however dense it is. Integrals get the warning all the same, as in 0.8.0.
func TestMaxSamplesOfAShortHistory(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("tel-0", nil)
	w.Load("tel-0", 0, 3000, world.AtHertz(1000), `"x":1`)
	for computes, ifItFits := range map[string]string{
		"operations: median":                             "note: ",
		"aggregates: {i: integral(x)}":                   "warning: ",
		"aggregates: {i: integral(x), m: median(x + 1)}": "warning: ",
	} {
		limited := func(limit int) string {
			return world.OfLoaded("p", "", fmt.Sprintf("window: 1h, max_samples: %d, %s", limit, computes))
		}
		for limit, want := range map[int]string{2400: "warning: ", 12_000: ifItFits} {
			if got := program.Planned(w, limited(limit), finding.TooManySamples); !strings.HasPrefix(got, want) {
				t.Errorf("%s with room for %d values: got %q, want a %s", computes, limit, got, want)
			}
		}
	}
	log, err := program.RunWithLog(w, world.OfLoaded("p", "", "window: 1h, max_samples: 12000, aggregates: {i: integral(x)}"))
	if err != nil || !strings.Contains(log, string(finding.TooManySamples)) {
		t.Errorf("%v\n%s", err, log)
	}
}

// The probe for the start of the window cannot read as many large records as it would like, so its estimate is no warning.
func TestMaxSamplesOfLargeRecords(t *testing.T) {
	for padding, want := range map[int]string{100: "warning: ", 300_000: "note: Only a part of the records that show the rate could be read"} {
		world.InVirtualTime(t, func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("tel-0", nil)
			w.Load("tel-0", 0, 200, world.AtHertz(10), fmt.Sprintf(`"x":1,"pad":%q`, strings.Repeat("a", padding)))
			w.Load("tel-0", 200, 1200, world.AtHertz(10), `"x":1`)
			world.AwaitLoaded(120_000)
			text := world.OfLoaded("p", "", "window: {size: 2m, grace: 0s}, operations: median, max_samples: 500")
			if got := program.Planned(w, text, finding.TooManySamples); !strings.HasPrefix(got, want) {
				t.Errorf("with %d bytes of padding: got %q, want %q", padding, got, want)
			}
		})
	}
}

// A window that is shorter than the pauses holds one burst, and a rare record that passes where is not taken for the rule.
func TestMaxSamplesOfUnevenRecords(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, nil)
		w.Create("tel-0", nil)
		inBursts := func(i int) int { return i/2000*60_000 + i%2000 }
		w.Load("tel-0", 0, 6000, inBursts, `"x":1`)
		world.AwaitLoaded(inBursts(5999))
		for _, quiet := range []string{
			world.OfLoaded("p", "", "window: 30s, operations: median, max_samples: 4000"),
			world.OfLoaded("p", "where: 'at % 1000 < 2'", "window: 2m, operations: median, max_samples: 100"),
		} {
			if got := program.Planned(w, quiet, finding.TooManySamples); got != "" {
				t.Errorf("%s: %s", quiet, got)
			}
		}
	})
}

// A series with at most 64 samples in a window does not count, so these bursts fit, and 0.8.0 has not warned of them.
func TestMaxSamplesOfIntegralsInBursts(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, nil)
		w.Create("tel-0", nil)
		hourly := func(i int) int { return i/3000*3_600_000 + i%3000*10 }
		w.Load("tel-0", 0, 9000, hourly, `"x":1`)
		world.AwaitLoaded(hourly(8999))
		text := world.OfLoaded("p", "", "window: 5m, series: device, aggregates: {i: integral(x)}, max_samples: 4000")
		if got := program.Planned(w, text, finding.TooManySamples); got != "" {
			t.Error(got)
		}
		if log, err := program.RunWithLog(w, text); err != nil || strings.Contains(log, string(finding.TooManySamples)) {
			t.Errorf("%v\n%s", err, log)
		}
	})
}

// Once an hour, 8,000 records arrive within 80 s. The last of them cannot show that no device sends more than 64. Then
// only the average rate counts, as in 0.8.0, at which a window has about 2,000 values.
func TestMaxSamplesOfAFleetInBursts(t *testing.T) {
	for name, c := range map[string]struct {
		perDevice, limit int
		window, want     string
		stops            bool
	}{
		"short series":         {64, 4000, "5m", "note: ", false},
		"long series":          {100, 4000, "5m", "warning: ", true},
		"long in a short pane": {100, 4000, "{size: 5m, advance: 10s}", "warning: ", true},
		"long with long grace": {100, 4000, "{size: 1m, grace: 15m}", "warning: ", true},
		"too many on average":  {64, 1500, "5m", "warning: ", false}, // 0.8.0 has warned too.
		"room for every burst": {100, 32_000, "5m", "", false},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("tel-0", nil)
			var all []*kgo.Record
			for i := range 24_000 {
				all = append(all, readingOf(i%8000/c.perDevice, i/8000*3_600_000+i%8000*10, 0))
			}
			world.AwaitLoaded(7_280_000)
			if err := w.Client.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
				t.Fatal(err)
			}
			text := world.OfLoaded("p", "", fmt.Sprintf("window: %s, series: device, aggregates: {i: integral(x)}, max_samples: %d", c.window, c.limit))
			if got := program.Planned(w, text, finding.TooManySamples); !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
				t.Errorf("got %q, want %q", got, c.want)
			}
			wantStopAtMaxSamples(w, text, c.stops)
		}))
	}
}

// A deviceShift sends from one minute to another. Its devices are numbered from first, and their records are late by lateMillis.
type deviceShift struct{ from, to, first, devices, everyMillis, lateMillis int }

// recordsOfShifts returns records for tel-0, in the order of their timestamps.
func recordsOfShifts(shifts []deviceShift) (all []*kgo.Record) {
	for _, f := range shifts {
		for sent := f.from * 60_000; sent < f.to*60_000; sent += f.everyMillis {
			for device := range f.devices {
				all = append(all, readingOf(f.first+device, sent, f.lateMillis))
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	return all
}

// The last records show neither how many series the rest of a window has, nor how long they are.
func TestMaxSamplesOfFleetsThatDiffer(t *testing.T) {
	const hopping, withGrace = "{size: 30m, advance: 1m}", "{size: 1m, grace: 30m}"
	both := []string{hopping, withGrace}
	for name, c := range map[string]struct {
		shifts  []deviceShift
		windows []string
		limit   int
		stops   bool
	}{
		"quiet last panes": {[]deviceShift{{0, 33, 0, 20, 500, 0}, {33, 35, 0, 20, 2000, 0}}, both, 10_000, true},
		"short on average": {
			[]deviceShift{{0, 10, 0, 20, 500, 0}, {10, 30, 0, 20, 3000, 0}, {30, 40, 0, 20, 500, 0}, {40, 60, 0, 20, 3000, 0}}, both, 10_000, true},
		"most devices leave": {[]deviceShift{{0, 30, 0, 100, 2000, 0}, {30, 35, 0, 10, 2000, 0}}, both, 40_000, false},
		"within one pane":    {[]deviceShift{{0, 25, 0, 600, 20_000, 0}, {25, 29, 0, 10, 2000, 0}}, []string{"10m"}, 12_000, false},
		"after a pause":      {[]deviceShift{{0, 10, 0, 1, 1000, 0}, {610, 620, 0, 1, 1000, 0}}, []string{"10m"}, 600, true},
		"visitors":           {[]deviceShift{{0, 10, 0, 10, 1000, 0}, {720, 750, 0, 10, 1000, 0}, {740, 742, 10, 5, 1000, 0}}, both, 8000, false},
		"a slow clock":       {[]deviceShift{{0, 11, 0, 1, 1000, 50_000}, {0, 11, 1, 99, 1000, 0}}, []string{"{size: 5m, grace: 1m}"}, 48_000, true},
		"some fast devices":  {[]deviceShift{{0, 35, 0, 5, 500, 0}, {0, 35, 5, 100, 10_000, 0}}, both, 28_000, true},
		"one fast device":    {[]deviceShift{{0, 35, 0, 1, 500, 0}, {0, 35, 1, 100, 10_000, 0}}, both, 15_000, false},
	} {
		for _, window := range c.windows {
			t.Run(name+" "+window, world.Virtually(func(t *testing.T) {
				w := world.New(t, 1, nil)
				w.Create("tel-0", nil)
				all := recordsOfShifts(c.shifts)
				time.Sleep(time.Until(all[len(all)-1].Timestamp))
				if err := w.Client.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
					t.Fatal(err)
				}
				text := world.OfLoaded("p", "", fmt.Sprintf("window: %s, series: device, aggregates: {i: integral(x)}, max_samples: %d", window, c.limit))
				if got := program.Planned(w, text, finding.TooManySamples); strings.HasPrefix(got, "warning: ") != c.stops {
					t.Errorf("plan says %q", got)
				}
				wantStopAtMaxSamples(w, text, c.stops)
			}))
		}
	}
}

// Each of 150 devices uploads 30 readings once a minute. The last records look as if only some devices sent all the time.
func TestMaxSamplesOfDevicesThatUploadBatches(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, nil)
		w.Create("tel-0", nil)
		var all []*kgo.Record
		for i := range 12 * 150 * 30 {
			all = append(all, readingOf(i/30%150, i/30*400, (29-i%30)*2000))
		}
		world.AwaitLoaded(12 * 60_000)
		if err := w.Client.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		text := world.OfLoaded("p", "", "window: {size: 10m, advance: 1m}, series: device, aggregates: {i: integral(x)}, max_samples: 40000")
		if got := program.Planned(w, text, finding.TooManySamples); strings.HasPrefix(got, "warning: ") {
			t.Error(got)
		}
		wantStopAtMaxSamples(w, text, false)
	})
}

// A minute has 60 or 70 samples of each of 300 devices. Only the latter count, whereas a median keeps them all.
func TestMaxSamplesOfShortSeries(t *testing.T) {
	const integral, both = "{i: integral(x)}", "{i: integral(x), m: median(x)}"
	for name, c := range map[string]struct {
		hertz, limit int
		aggregates   string
		stops        bool
	}{
		"few":                 {300, 10_000, integral, false},
		"many":                {350, 33_000, integral, true},
		"few, and a median":   {300, 36_000, both, false},
		"the median too much": {300, 14_000, both, true},
		"many, and a median":  {350, 50_000, both, true},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("tel-0", nil)
			w.Load("tel-0", 0, 60*c.hertz, world.AtHertz(c.hertz), `"x":1`)
			world.AwaitLoaded(60_000)
			text := world.OfLoaded("p", "", fmt.Sprintf("window: {size: 1m, grace: 0s}, series: device, aggregates: %s, max_samples: %d", c.aggregates, c.limit))
			if got := program.Planned(w, text, finding.TooManySamples); strings.HasPrefix(got, "warning: ") != c.stops || !c.stops && got != "" {
				t.Errorf("plan says %q", got)
			}
			wantStopAtMaxSamples(w, text, c.stops)
		}))
	}
}

// The samples that a series keeps for free are those of one pane, however long the grace and the window are.
func TestMaxSamplesOfSeriesThatAreShortInEachPane(t *testing.T) {
	for _, window := range []string{"{size: 1m, grace: 10s}", "{size: 2m, advance: 10s, grace: 0s}"} {
		t.Run(window, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("tel-0", nil)
			w.Load("tel-0", 0, 120*300, world.AtHertz(300), `"x":1`)
			world.AwaitLoaded(120_000)
			text := world.OfLoaded("p", "", "series: device, aggregates: {i: integral(x)}, max_samples: 10000, window: "+window)
			if got := program.Planned(w, text, finding.TooManySamples); got != "" {
				t.Error(got)
			}
			wantStopAtMaxSamples(w, text, false)
		}))
	}
}

// Older records say nothing about the rate, or about the values that a record adds.
func TestMaxSamplesOfIntegralsAfterAChange(t *testing.T) {
	for name, before := range map[string]struct {
		ms   func(int) int
		rest string
	}{
		"a weekend":   {func(i int) int { return i*1000 - 3*86_400_000 }, `"x":1`},
		"a new field": {func(i int) int { return (i - 20_000) * 5000 }, `"y":1`},
	} {
		t.Run(name, func(t *testing.T) {
			world.InVirtualTime(t, func(t *testing.T) {
				w := world.New(t, 1, nil)
				w.Create("tel-0", nil)
				w.Load("tel-0", 0, 20_000, before.ms, before.rest)
				w.Load("tel-0", 0, 1440, func(i int) int { return i * 5000 }, `"x":1`)
				world.AwaitLoaded(7_200_000)
				text := world.OfLoaded("p", "", "window: 1h, aggregates: {i: integral(x)}, max_samples: 1000")
				if got := program.Planned(w, text, finding.TooManySamples); !strings.HasPrefix(got, "warning: ") {
					t.Errorf("got %q, want a warning of 1,440 values", got)
				}
			})
		})
	}
}

// The last records all pass where, but only a quarter of those in a window do.
func TestMaxSamplesOfBatchesThatWhereSelects(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, nil)
		w.Create("tel-0", nil)
		w.Load("tel-0", 0, 40_000, world.AtHertz(500), `"x":1`)
		world.AwaitLoaded(80_000)
		text := world.OfLoaded("p", "where: 'at % 8000 >= 6000'", "window: {size: 1m, grace: 0s}, operations: median, max_samples: 16000")
		if got := program.Planned(w, text, finding.TooManySamples); got != "" {
			t.Error(got)
		}
	})
}

func TestEstimateOfSamples(t *testing.T) {
	play(t, "maxsamples", func(s *scene) {
		// There is a record each second for 20 minutes, so a window of 10 minutes has 600.
		s.topic("t")
		var all []*kgo.Record
		for i := range 1200 {
			all = append(all, &kgo.Record{Topic: "t", Timestamp: sceneTime.Add(time.Duration(i-1200) * time.Second), Value: []byte(xOne)})
		}
		s.produce(all...)
		limited := func(function string, most int) string {
			return fmt.Sprint(reading("t"), ", window: {size: 10m, grace: 0s}, aggregates: {n: '", function, "'}, max_samples: ", most)
		}
		const exact = "median(x)"
		s.check("the samples just fit", limited(exact, 600))
		s.check("they do not", limited(exact, 599), finding.TooManySamples)
		s.with(byWorker).check("a worker does not estimate quantiles", limited(exact, 599))
		s.check("only the rollup has too many", limited(exact, 600)+", rollups: [1h]", finding.TooManySamples)
		s.with(byWorker).check("a worker estimates integrals", limited("integral(x)", 100), finding.TooManySamples)
		time.Sleep(world.Day)
		s.check("the topic has been silent for a day", limited(exact, 2000)+", rollups: [1h]", finding.TooManySamples)
	})
}
