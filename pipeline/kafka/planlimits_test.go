package kafka

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/commandapi/planapi"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

// loadedHour is the hour at which virtual time begins, in ms.
const loadedHour = 1_780_272_000_000

// awaitLoaded lets virtual time pass until some ms after loadedHour. A topic that has been loaded up to there is live.
func awaitLoaded(ms int) { time.Sleep(time.Until(time.UnixMilli(int64(loadedHour + ms)))) }

// load writes JSON records at once, so that their Kafka timestamps say nothing about their rate. Record i has the event
// time ms(i), counted from loadedHour, and the further fields of rest.
func (w *world) load(topic string, from, to int, ms func(i int) int, rest string) {
	w.t.Helper()
	var all []*kgo.Record
	for i := from; i < to; i++ {
		all = append(all, &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"at":%d,"device":"d%d",%s}`, loadedHour+ms(i), i%300, rest)})
	}
	if err := w.client.ProduceSync(w.t.Context(), all...).FirstErr(); err != nil {
		w.t.Fatal(err)
	}
}

// readingOf returns a record for tel-0 that a device sends some ms after loadedHour, and whose event time is late ms earlier.
func readingOf(device, sent, late int) *kgo.Record {
	millis := loadedHour + int64(sent)
	value := fmt.Appendf(nil, `{"at":%d,"device":"d%d","x":1}`, millis-int64(late), device)
	return &kgo.Record{Topic: "tel-0", Timestamp: time.UnixMilli(millis), Value: value}
}

// wantStopAtMaxSamples checks that a worker either stops because of max_samples, or runs without an error.
func (w *world) wantStopAtMaxSamples(text string, stops bool) {
	w.t.Helper()
	_, err := w.runAll(text, 1, false)
	if (err != nil) != stops || err != nil && !strings.Contains(err.Error(), "max_samples") {
		w.t.Errorf("the worker ends with %v", err)
	}
}

func atHertz(hz int) func(int) int { return func(i int) int { return i * 1000 / hz } }

// ofLoaded returns a pipeline that reads what load writes to the topics tel-*.
func ofLoaded(name, source, settings string) string {
	return fmt.Sprintf(`pipelines: {%s: {source: {topics: "tel-*", format: json, time: {field: at, unit: ms}, %s}, `+
		`idle: "off", sink: {topic: "%[1]s-{size}-{topic}", partitions: 1, format: avro}, %[3]s}}`, name, source, settings)
}

func wantParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in: %s", part, text)
		}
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
		"numbers":     {1, 3000, 250, atHertz(50), plain, "", "window: 1m, operations: [q1, median]", 6000},
		"slow":        {1, 60, 8, atHertz(1), plain, "", "window: 1m, operations: median", 120},
		"fast":        {1, 12_000, 4000, atHertz(2000), plain, "", "window: 6s, operations: median", 24_000},
		"each":        {3, 1200, 100, atHertz(20), wave, `fields: ["*", "*[:]"]`, "window: 1m, operations: median", 18_000},
		"all":         {1, 1200, 100, atHertz(20), wave, `fields: "*[*]"`, "window: 1m, operations: q3", 4800},
		"aggregates":  {1, 1200, 100, atHertz(20), wave, "", "window: 1m, aggregates: {a: 'median(wave[*])', b: 'q1(x)', c: 'max(x + 1)'}", 6000},
		"rollup":      {2, 3000, 250, atHertz(50), plain, "", "window: 1s, rollups: [10s, 1m], operations: median", 12_000},
		"groups":      {1, 3000, 600, atHertz(50), plain, "", "window: 1m, group_by: device, operations: median", 6000},
		"where":       {1, 3000, 600, atHertz(50), plain, `where: 'at % 100 == 0'`, "window: 1m, operations: median", 1200},
		"overlapping": {1, 3000, 250, atHertz(50), plain, "", "window: {size: 1m, advance: 10s, grace: 0s}, operations: median", 6000},
		"bursts":      {1, 6000, 0, inBursts, plain, "", "window: 5m, group_by: device, operations: median", 12_000},
		"stray":       {1, 3000, 600, afterAStray, plain, "", "window: 1m, operations: median", 6000},
		"gap":         {1, 12_200, 4200, afterAGap, plain, "", "window: 1m, operations: median", 24_000},
		"skews 1":     {1, 18_000, 0, skewed(1), `"x":1`, "", forSkews, 17_000},
		"skews 2":     {1, 18_000, 0, skewed(7), `"x":1`, "", forSkews, 17_000},
		"skews 3":     {1, 18_000, 0, skewed(14), `"x":1`, "", forSkews, 17_000},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, nil)
			limited := func(name string, limit int) string {
				return ofLoaded(name, c.source, fmt.Sprint(c.settings, ", max_samples: ", limit))
			}
			low := c.need * 9 / 10
			high := c.need * 11 / 10
			loadAndPlan := func(from, to int) {
				for i := range c.topics {
					w.load(fmt.Sprint("tel-", i), from, to, c.ms, c.rest)
				}
				awaitLoaded(c.ms(to - 1))
				if !strings.HasPrefix(w.planned(limited("p", high*4/5), finding.TooManySamples), "warning: ") {
					t.Errorf("after %d records, plan does not warn", to)
				}
				if got := w.planned(limited("p", 2*low), finding.TooManySamples); got != "" {
					t.Errorf("after %d records: %s", to, got)
				}
			}
			for i := range c.topics {
				w.create(fmt.Sprint("tel-", i), nil)
			}
			if c.early > 0 {
				loadAndPlan(0, c.early)
			}
			loadAndPlan(c.early, c.records)
			if _, err := w.runAll(limited("low", low), 1, false); err == nil || !strings.Contains(err.Error(), "max_samples") {
				t.Errorf("a worker with room for %d values: %v", low, err)
			}
			if _, err := w.runAll(limited("high", high), 1, false); err != nil {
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
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, nil)
			for n := range 4 {
				topic := fmt.Sprint("tel-", n)
				w.create(topic, nil)
				w.load(topic, 0, 2400, func(i int) int { return n*c.apart - 30*day + c.into + i*3000 }, `"x":1`)
			}
			text := `pipelines: {p: {source: {topics: "tel-*", format: json, time: {field: at, unit: ms}}, ` +
				`window: 1h, operations: median, max_samples: 3000, ` + c.settings + "}}"
			if got := w.planned(text, finding.TooManySamples); !strings.HasPrefix(got, c.want) {
				t.Errorf("got %q, want a %s", got, c.want)
			}
			w.wantStopAtMaxSamples(text, c.stops)
		}))
	}
}

// A short history that has ended fills no window, however dense it is. Integrals get the warning all the same, as in 0.8.0.
func TestMaxSamplesOfAShortHistory(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-0", nil)
	w.load("tel-0", 0, 3000, atHertz(1000), `"x":1`)
	for computes, ifItFits := range map[string]string{
		"operations: median":                             "note: ",
		"aggregates: {i: integral(x)}":                   "warning: ",
		"aggregates: {i: integral(x), m: median(x + 1)}": "warning: ",
	} {
		limited := func(limit int) string {
			return ofLoaded("p", "", fmt.Sprintf("window: 1h, max_samples: %d, %s", limit, computes))
		}
		for limit, want := range map[int]string{2400: "warning: ", 12_000: ifItFits} {
			if got := w.planned(limited(limit), finding.TooManySamples); !strings.HasPrefix(got, want) {
				t.Errorf("%s with room for %d values: got %q, want a %s", computes, limit, got, want)
			}
		}
	}
	log, err := w.runWithLog(ofLoaded("p", "", "window: 1h, max_samples: 12000, aggregates: {i: integral(x)}"))
	if err != nil || !strings.Contains(log, string(finding.TooManySamples)) {
		t.Errorf("%v\n%s", err, log)
	}
}

// A window that is shorter than the pauses holds one burst, and a rare record that passes where is not taken for the rule.
func TestMaxSamplesOfUnevenRecords(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, nil)
		w.create("tel-0", nil)
		inBursts := func(i int) int { return i/2000*60_000 + i%2000 }
		w.load("tel-0", 0, 6000, inBursts, `"x":1`)
		awaitLoaded(inBursts(5999))
		for _, quiet := range []string{
			ofLoaded("p", "", "window: 30s, operations: median, max_samples: 4000"),
			ofLoaded("p", "where: 'at % 1000 < 2'", "window: 2m, operations: median, max_samples: 100"),
		} {
			if got := w.planned(quiet, finding.TooManySamples); got != "" {
				t.Errorf("%s: %s", quiet, got)
			}
		}
	})
}

// A series with at most 64 samples in a window does not count, so these bursts fit, and 0.8.0 has not warned of them.
func TestMaxSamplesOfIntegralsInBursts(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, nil)
		w.create("tel-0", nil)
		hourly := func(i int) int { return i/3000*3_600_000 + i%3000*10 }
		w.load("tel-0", 0, 9000, hourly, `"x":1`)
		awaitLoaded(hourly(8999))
		text := ofLoaded("p", "", "window: 5m, series: device, aggregates: {i: integral(x)}, max_samples: 4000")
		if got := w.planned(text, finding.TooManySamples); got != "" {
			t.Error(got)
		}
		if log, err := w.runWithLog(text); err != nil || strings.Contains(log, string(finding.TooManySamples)) {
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
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, nil)
			w.create("tel-0", nil)
			var all []*kgo.Record
			for i := range 24_000 {
				all = append(all, readingOf(i%8000/c.perDevice, i/8000*3_600_000+i%8000*10, 0))
			}
			awaitLoaded(7_280_000)
			if err := w.client.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
				t.Fatal(err)
			}
			text := ofLoaded("p", "", fmt.Sprintf("window: %s, series: device, aggregates: {i: integral(x)}, max_samples: %d", c.window, c.limit))
			if got := w.planned(text, finding.TooManySamples); !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
				t.Errorf("got %q, want %q", got, c.want)
			}
			w.wantStopAtMaxSamples(text, c.stops)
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
			t.Run(name+" "+window, virtually(func(t *testing.T) {
				w := newWorld(t, 1, nil)
				w.create("tel-0", nil)
				all := recordsOfShifts(c.shifts)
				time.Sleep(time.Until(all[len(all)-1].Timestamp))
				if err := w.client.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
					t.Fatal(err)
				}
				text := ofLoaded("p", "", fmt.Sprintf("window: %s, series: device, aggregates: {i: integral(x)}, max_samples: %d", window, c.limit))
				if got := w.planned(text, finding.TooManySamples); strings.HasPrefix(got, "warning: ") != c.stops {
					t.Errorf("plan says %q", got)
				}
				w.wantStopAtMaxSamples(text, c.stops)
			}))
		}
	}
}

// Each of 150 devices uploads 30 readings once a minute. The last records look as if only some devices sent all the time.
func TestMaxSamplesOfDevicesThatUploadBatches(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, nil)
		w.create("tel-0", nil)
		var all []*kgo.Record
		for i := range 12 * 150 * 30 {
			all = append(all, readingOf(i/30%150, i/30*400, (29-i%30)*2000))
		}
		awaitLoaded(12 * 60_000)
		if err := w.client.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		text := ofLoaded("p", "", "window: {size: 10m, advance: 1m}, series: device, aggregates: {i: integral(x)}, max_samples: 40000")
		if got := w.planned(text, finding.TooManySamples); strings.HasPrefix(got, "warning: ") {
			t.Error(got)
		}
		if _, err := w.runAll(text, 1, false); err != nil {
			t.Error(err)
		}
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
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, nil)
			w.create("tel-0", nil)
			w.load("tel-0", 0, 60*c.hertz, atHertz(c.hertz), `"x":1`)
			awaitLoaded(60_000)
			text := ofLoaded("p", "", fmt.Sprintf("window: {size: 1m, grace: 0s}, series: device, aggregates: %s, max_samples: %d", c.aggregates, c.limit))
			if got := w.planned(text, finding.TooManySamples); strings.HasPrefix(got, "warning: ") != c.stops || !c.stops && got != "" {
				t.Errorf("plan says %q", got)
			}
			w.wantStopAtMaxSamples(text, c.stops)
		}))
	}
}

// The samples that a series keeps for free are those of one pane, however long the grace and the window are.
func TestMaxSamplesOfSeriesThatAreShortInEachPane(t *testing.T) {
	for _, window := range []string{"{size: 1m, grace: 10s}", "{size: 2m, advance: 10s, grace: 0s}"} {
		t.Run(window, virtually(func(t *testing.T) {
			w := newWorld(t, 1, nil)
			w.create("tel-0", nil)
			w.load("tel-0", 0, 120*300, atHertz(300), `"x":1`)
			awaitLoaded(120_000)
			text := ofLoaded("p", "", "series: device, aggregates: {i: integral(x)}, max_samples: 10000, window: "+window)
			if got := w.planned(text, finding.TooManySamples); got != "" {
				t.Error(got)
			}
			if _, err := w.runAll(text, 1, false); err != nil {
				t.Error(err)
			}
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
			inVirtualTime(t, func(t *testing.T) {
				w := newWorld(t, 1, nil)
				w.create("tel-0", nil)
				w.load("tel-0", 0, 20_000, before.ms, before.rest)
				w.load("tel-0", 0, 1440, func(i int) int { return i * 5000 }, `"x":1`)
				awaitLoaded(7_200_000)
				text := ofLoaded("p", "", "window: 1h, aggregates: {i: integral(x)}, max_samples: 1000")
				if got := w.planned(text, finding.TooManySamples); !strings.HasPrefix(got, "warning: ") {
					t.Errorf("got %q, want a warning of 1,440 values", got)
				}
			})
		})
	}
}

// The last records all pass where, but only a quarter of those in a window do.
func TestMaxSamplesOfBatchesThatWhereSelects(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, nil)
		w.create("tel-0", nil)
		w.load("tel-0", 0, 40_000, atHertz(500), `"x":1`)
		awaitLoaded(80_000)
		text := ofLoaded("p", "where: 'at % 8000 >= 6000'", "window: {size: 1m, grace: 0s}, operations: median, max_samples: 16000")
		if got := w.planned(text, finding.TooManySamples); got != "" {
			t.Error(got)
		}
	})
}

// Without a base, plan cannot tell whether the deployed version has these findings, but an edit is their likely cause.
func TestLimitsAfterAnEdit(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-0", nil)
	w.create("tel-wide", nil)
	w.create("small", map[string]string{"max.message.bytes": "1000"})
	w.load("tel-0", 0, 200, atHertz(1), `"x":1,"wave":[1,2,3,4,5,6,7,8,9,10]`)
	w.load("tel-wide", 0, 2, atHertz(2), `"wave":[`+strings.Repeat("1.2345678901234567,", 14_000)+"1]")
	for i, c := range []struct {
		topic, fields, deployed, edited string
		code                            finding.Code
	}{
		{"tel-0", "x", "window: 1s, operations: median", "window: 1s, operations: median, rollups: [1h]", finding.TooManySamples},
		{"tel-0", "x", "window: 1h, operations: mean", "window: 1h, operations: [mean, p95]", finding.TooManySamples},
		{"tel-0", "wave[0:10]", "window: 1h, operations: min", "window: 1h, operations: [min, max, mean, sum, first, last]", finding.SinkBlocked},
		{"tel-wide", "wave[:]", "window: 1s, operations: min", "window: 1s, operations: [min, mean, max, first]", finding.ListTooLarge},
	} {
		sink := fmt.Sprintf("out-%d-{size}", i)
		if c.code == finding.SinkBlocked {
			sink = "small"
		}
		with := func(settings string) string {
			return fmt.Sprintf(`pipelines: {p%d: {source: {topics: %s, format: json, time: {field: at, unit: ms}, fields: %q}, `+
				`sink: %q, max_samples: 100, %s}}`, i, c.topic, c.fields, sink, settings)
		}
		if err := w.runSpec(with(c.deployed), 1); err != nil {
			t.Fatal(err)
		}
		if got := w.planned(with(c.deployed), c.code); got != "" {
			t.Errorf("%s: %s", c.deployed, got)
		}
		if got := w.planned(with(c.edited), c.code); !strings.HasPrefix(got, "warning: ") {
			t.Errorf("%s: got %q, want a warning", c.edited, got)
		}
	}

	// The estimate for this spec is too high, because the topic ends before its series have many samples.
	w.create("tel-fleet", nil)
	w.load("tel-fleet", 0, 7000, atHertz(100), `"x":1`)
	unchanged := `pipelines: {p: {source: {topics: tel-fleet, format: json, time: {field: at, unit: ms}}, sink: out, window: 1h, ` +
		`series: device, aggregates: {i: integral(x)}, max_samples: 8000}}`
	wantParts(t, w.planned(unchanged, finding.TooManySamples), "warning: ")
	if err := w.runSpec(unchanged, 1); err != nil {
		t.Fatal(err)
	}
	wantParts(t, w.planned(unchanged, finding.TooManySamples), "note: ")
}

func TestAdviceAboutMaxSamples(t *testing.T) {
	inVirtualTime(t, testAdviceAboutMaxSamples)
}

func testAdviceAboutMaxSamples(t *testing.T) {
	awaitLoaded(180_000)
	w := newWorld(t, 1, nil)
	for i, wave := range []string{"[1,2]", "[1,2,3,4]", "[1]", "[1,2,3]"} {
		w.create(fmt.Sprint("tel-", i), nil)
		w.load(fmt.Sprint("tel-", i), 0, 900, atHertz(5), `"wave":`+wave)
	}
	// The topics have 9,000 values, so in whichever order a worker reads them, it has nearly all when it stops.
	const arrays, limit = `fields: "*[:]"`, ", max_samples: 8500"
	text := ofLoaded("all", arrays, "window: 10s, rollups: [1m, 1h], operations: [q1, mean, median]"+limit)
	shared := []string{"rollup 1h", "The topics with the most values are tel-1, tel-3 and tel-0.",
		"compute the windows of 1h in a second pipeline that has its own sink and leaves out median, q1"}
	warning := w.planned(text, finding.TooManySamples)
	_, err := w.runAll(text, 1, false)
	wantParts(t, warning, "warning: ", "about 180,", "2 MB", "--allow too-many-samples")
	for _, message := range []string{warning, fmt.Sprint(err)} {
		wantParts(t, message, shared...)
		if strings.Contains(message, "approx_quantile") || strings.Contains(message, "rollup 1m") {
			t.Error(message)
		}
	}

	for _, advised := range []string{
		ofLoaded("short", arrays, "window: 10s, rollups: [1m], operations: [q1, mean, median]"+limit),
		ofLoaded("long", arrays, "window: 1h, operations: mean"),
	} {
		if got := w.planned(advised, finding.TooManySamples); got != "" {
			t.Error(got)
		}
		if err := w.runSpec(advised, 1); err != nil {
			t.Error(err)
		}
	}
	wantParts(t, w.lines("short-1m-tel-0"), "q1_wave_each", "median_wave_each")
	wantParts(t, w.lines("long-1h-tel-0"), "mean_wave_each")

	inAggregates := ofLoaded("p", "", "window: 1h, aggregates: {m: 'median(wave[*])'}"+limit)
	wantParts(t, w.planned(inAggregates, finding.TooManySamples), "approx_quantile", "or shorten the window")

	// The longest possible session says nothing about the real ones.
	sessions := `pipelines: {p: {source: {topics: tel-0, format: json, fields: "*[:]", time: {field: at, unit: ms}}, ` +
		`window: {session: 1m}, operations: median` + limit + "}}"
	if got := w.planned(sessions, finding.TooManySamples); got != "" {
		t.Error(got)
	}
}

func TestPlanSeesResultsThatAreTooLarge(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-0", nil)
	w.create("small", map[string]string{"max.message.bytes": "2000"})
	w.create("roomy", map[string]string{"max.message.bytes": "3000000"})
	long := strings.Repeat("x", 1000) // With this in their names, a few hundred values make a large result.
	elements := func(n int) string { return "[" + strings.Repeat("1.2345678901234567,", n-1) + "1]" }
	w.load("tel-0", 0, 2, atHertz(2), fmt.Sprintf(`"wave":%s,%q:%s`, elements(14_000), long, elements(300)))
	for _, c := range []struct {
		fields, sink string
		code         finding.Code
		says         string
	}{
		{"wave[0:100]", "topic: small", finding.SinkBlocked, "but topic small accepts only 2,000"},
		{"wave[0:2]", "topic: small", "", ""},
		{"wave[0:100]", "topic: new, config: {max.message.bytes: 3000}", finding.SinkBlocked, "accepts only 3,000"},
		{long + "[0:300]", "topic: new", finding.SinkBlocked, "accepts only 1,000,012"},
		{long + "[0:300]", "topic: roomy", "", ""},
		{"wave[0:100]", "topic: small, format: avro", finding.SinkBlocked, "accepts only 2,000"},
		{"wave[:]", "topic: new", finding.ListTooLarge, "its longest arrays would be left out"},
		{"wave[:]", "topic: new, format: avro", "", ""},
	} {
		text := fmt.Sprintf(`pipelines: {p: {source: {topics: tel-0, format: json, time: {field: at, unit: ms}, fields: %q}, `+
			`window: 1s, operations: [min, mean, max, first], sink: {%s}}}`, c.fields, c.sink)
		report, err := Preview(t.Context(), w.config("plan"), []*planner.Plan{testkit.Parsed(t, text)}, nil, planapi.Options{})
		if err != nil {
			t.Fatal(err)
		}
		var got []finding.Finding
		for _, f := range report.Findings {
			if f.Severity == finding.Error || f.Code == finding.SinkBlocked || f.Code == finding.ListTooLarge {
				got = append(got, f)
			}
		}
		if len(got) == 1 && c.code != "" {
			wantParts(t, got[0].String(), "warning["+string(c.code)+"]", c.says)
		} else if len(got) > 0 || c.code != "" {
			t.Errorf("%.20s in %s: got %v, want %q", c.fields, c.sink, got, c.code)
		}
	}
}

func TestPlanIgnoresTheSizeOfResultsThatAreLeftOut(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-0", nil)
	w.create("small", map[string]string{"max.message.bytes": "2000"})
	w.load("tel-0", 0, 1, atHertz(10), `"x":1,"text":"short"`)
	w.load("tel-0", 1, 2, atHertz(10), fmt.Sprintf(`"x":2,"text":%q`, strings.Repeat("z", 3000)))
	for choice, isBlocked := range map[string]bool{
		"having: s == 1": false, "having: s == 2": true, "top: {n: 1, by: -s}": false, "top: {n: 1, by: s}": true,
	} {
		text := `pipelines: {p: {source: {topics: tel-0, format: json, time: {field: at, unit: ms}}, window: 1s, group_by: device, ` +
			`aggregates: {t: last(text), s: sum(x)}, sink: small, ` + choice + "}}"
		if got := w.planned(text, finding.SinkBlocked); (got != "") != isBlocked {
			t.Errorf("%s: %q", choice, got)
		}
	}
}

func TestAnAvroSinkWithTooLargeASchema(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-0", nil)
	const array = `{"name":%q,"type":{"type":"array","items":"double"}}`
	w.register(record(fmt.Sprintf(array+","+array+","+array, "a", "b", strings.Repeat("x", 1000))), "tel-0")
	const text = `pipelines: {p: {source: {topics: tel-0, fields: %q}, window: 1s, operations: [min, q1, mean, median, stdev, q3, max], sink: {%s}}}`
	for _, tooLarge := range []string{
		fmt.Sprintf(text, "*[0:500]", "topic: out"),
		fmt.Sprintf(text, "x*[0:200]", "topic: out"), // This has few fields, but long names.
	} {
		for _, message := range []string{w.planned(tooLarge, finding.SinkIncompatible), fmt.Sprint(w.runSpec(tooLarge, 1))} {
			wantParts(t, message, `"*[:]"`, "`format: json` in the sink")
		}
	}
	for _, advised := range []string{fmt.Sprintf(text, "*[:]", "topic: out"), fmt.Sprintf(text, "*[0:500]", "topic: out, format: json")} {
		if got := w.planned(advised, finding.SinkIncompatible); got != "" {
			t.Error(got)
		}
	}
}

func TestPlanNotesTheStdevOfOneValue(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-slow", nil)
	w.create("tel-fast", nil)
	w.load("tel-slow", 0, 20, atHertz(1), `"x":-10.6,"wave":[1,2]`)
	w.load("tel-fast", 9, 41, atHertz(10), `"x":-10.6,"wave":[1,2]`) // Its first and last windows have one record so far.
	got := w.planned(ofLoaded("p", "", "window: 1s, operations: stdev"), "small-samples")
	wantParts(t, got, "note: ", "tel-slow", "`min_sample_size: 1` in the pipeline", "q1 and q3")
	if strings.Contains(got, "tel-fast") {
		t.Error(got)
	}
	for _, quiet := range []string{
		ofLoaded("p", "", "window: 1s, operations: stdev, min_sample_size: 1"),
		ofLoaded("p", "", `window: 1s, operations: stdev, small_sample: "null"`),
		ofLoaded("p", "", "window: 1s, operations: [mean, stddev_samp], aggregates: {s: stdev(x)}"),
		ofLoaded("p", "", "window: 5s, operations: stdev"),
		ofLoaded("p", `fields: "wave[*]"`, "window: 1s, operations: stdev"),
	} {
		if got := w.planned(quiet, "small-samples"); got != "" {
			t.Errorf("%s: %s", quiet, got)
		}
	}
}

// The last records of a slow topic reach further back than those of a fast one, so their windows only seem to be small.
func TestSmallSamplesOfTailsThatDiffer(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("tel-slow", nil)
	w.create("tel-fast", nil)
	w.load("tel-slow", 0, 60, atHertz(1), `"x":1`)
	w.load("tel-fast", 0, 6000, atHertz(100), `"x":1`)
	separate := ofLoaded("p", "", "window: 1s, operations: stdev")
	wantParts(t, w.planned(separate, finding.SmallSamples), "tel-slow")
	if got := w.planned(strings.Replace(separate, "-{topic}", "", 1), finding.SmallSamples); got != "" {
		t.Error(got)
	}
}
