package records

import (
	"bytes"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// watched decodes plain JSON, and keeps the log.
type watched struct {
	t     *testing.T
	serde *Serde
	log   bytes.Buffer
}

func watch(t *testing.T, change func(*spec.Pipeline)) *watched {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Sources[0].Format, p.Sources[0].Topics = spec.FormatJSON, []string{"a"}
		change(p)
	})
	w := &watched{t: t}
	w.serde = New(plan, []*registry.Client{nil}, nil, slog.New(slog.NewTextHandler(&w.log, nil)))
	w.serde.WatchNumbers()
	return w
}

// decode returns the batch of some records, and what was logged of them.
func (w *watched) decode(values ...string) (*stream.Batch, string) {
	w.t.Helper()
	var records []*kgo.Record
	for i, value := range values {
		records = append(records, &kgo.Record{Topic: "a", Offset: int64(i), Timestamp: time.Unix(1_700_000_000, 0), Value: []byte(value)})
	}
	var rows Buffer
	rows.Reserve(len(records))
	w.log.Reset()
	if err := w.serde.Decode(w.t.Context(), stream.Partition{Topic: "a"}, records, &rows); err != nil {
		w.t.Fatal(err)
	}
	return &rows.Batches[0], w.log.String()
}

// Nothing was known at the start. One boolean among many records is found, too, and told once. A numeric string is
// aggregated beside the numbers.
func TestNumbersOfLaterRecordsAreLoggedOnce(t *testing.T) {
	w := watch(t, func(*spec.Pipeline) {})
	if _, log := w.decode(`{"w":1}`, `{"w":1,"a":{"b":2}}`); !strings.Contains(log, `fields=[a.b] write="`+"`fields: ['*', 'a.*']` in the source\"") {
		t.Errorf("got %s", log)
	}
	many := slices.Repeat([]string{`{"w":1,"a":{"b":2}}`}, 1000)
	many[501] = `{"w":"30"}`
	if _, log := w.decode(many...); log != "" {
		t.Errorf("got %s", log)
	}
	many[501] = `{"w":true}`
	if _, log := w.decode(many...); strings.Count(log, "\n") != 1 || !strings.Contains(log, `WARN msg="The statistics for field w leave out some records`) {
		t.Errorf("got %s", log)
	}
	if _, log := w.decode(many...); log != "" {
		t.Errorf("got again %s", log)
	}
}

func TestAdviceWithEachSaysWhenToPool(t *testing.T) {
	for record, want := range map[string]bool{`{"wave":[1]}`: true, `{"a":[1],"o":{"x":1}}`: false} {
		w := watch(t, func(p *spec.Pipeline) { p.Sources[0].Fields = []string{"*", "a[:]"} })
		if _, log := w.decode(record); log == "" || strings.Contains(log, "write [*]") != want {
			t.Errorf("%s: got %s", record, log)
		}
	}
}

// Counters and gauges cannot have [:], so they get a range, which stays below the limit of fields.
func TestAdviceForArraysOfCounters(t *testing.T) {
	w := watch(t, func(p *spec.Pipeline) { p.Operations = []string{"increase"} })
	if _, log := w.decode(`{"wave":[` + strings.Repeat("1,", 5000) + `1]}`); !strings.Contains(log, "'wave[0:500]'") || strings.Contains(log, "[:]") {
		t.Errorf("got %s", log)
	}
}

// To list w would make the records bad in which it is an array.
func TestNoAdviceThatMakesRecordsBad(t *testing.T) {
	w := watch(t, func(*spec.Pipeline) {})
	if _, log := w.decode(`{"w":"1"}`, `{"w":"2"}`, `{"w":["a"]}`); !strings.Contains(log, "fields=[w]") || strings.Contains(log, "write") {
		t.Errorf("got %s", log)
	}
}

// The second schema adds a field, so the decoder of the first is dropped within the batch.
func TestRecordsBeforeANewSchemaAreLookedAt(t *testing.T) {
	var log bytes.Buffer
	client := registryOf(t, `{"name":"x","type":"string"}`, `{"name":"x","type":"int"}`)
	plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: mean, source: t}}")
	s := New(plan, []*registry.Client{client}, nil, slog.New(slog.NewTextHandler(&log, nil)))
	s.WatchNumbers()
	var to Buffer
	to.Reserve(2)
	err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{
		{Topic: "t", Value: []byte(withID(1, "\x0410")), Timestamp: time.Unix(17e8, 0)},
		{Topic: "t", Value: []byte(withID(2, "\x02")), Timestamp: time.Unix(17e8, 0), Offset: 1},
	}, &to)
	if got := log.String(); err != nil || !strings.Contains(got, "leave out some records") || !strings.Contains(got, "number(x)") {
		t.Errorf("got %s, %v", got, err)
	}
}

// A field that is null, or of another type, is spelt correctly.
func TestSpellingIsDoubtedOnlyOfAbsentFields(t *testing.T) {
	sample, _, _ := SampleOf([]byte(`{"x":1,"none":null,"nan":NaN,"word":"a","gps":{"lat":1}}`), "")
	for field, want := range map[string]string{"none": "fits", "nan": "fits", "word": "type", "gps": "type", "gps.lon": "spelling"} {
		plan := watch(t, func(p *spec.Pipeline) { p.Sources[0].Fields = []string{field} }).serde.plan
		got := "fits"
		if err := plan.CheckFields(func(int) []planner.Schema { return []planner.Schema{sample} }); err != nil {
			got = map[bool]string{false: "type", true: "spelling"}[planner.Misspelt(err)]
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", field, got, want)
		}
	}
}

func TestNumbersThatAreNotWantedAreNotLogged(t *testing.T) {
	const record = `{"x":1,"name":"a","none":null,"id":"12","ok":true,"a":{"b":2,"on":true},"wave":[1,2]}`
	for name, change := range map[string]func(*spec.Pipeline){
		"listed": func(p *spec.Pipeline) { p.Sources[0].Fields = []string{"x", "wave[0]"} },
		"whole": func(p *spec.Pipeline) {
			p.Sources[0].Fields = []string{"**", "*[:]"}
			p.Sources[0].ExcludeFields = []string{"id"}
			p.Sources[0].Booleans = true
		},
		"listed whole":  func(p *spec.Pipeline) { p.Sources[0].Fields = []string{"wave[*]"} },
		"only arrays":   func(p *spec.Pipeline) { p.Sources[0].Fields = []string{"*[*]"} },
		"another glob":  func(p *spec.Pipeline) { p.Sources[0].Fields = []string{"x*"} },
		"excluded":      func(p *spec.Pipeline) { p.Sources[0].ExcludeFields = []string{"id", "o*", "a", "wave[*]"} },
		"filtered":      func(p *spec.Pipeline) { p.Sources[0].Where = `name == "b"` },
		"no operations": func(p *spec.Pipeline) { p.Operations, p.Aggregates = nil, []spec.Named{{Name: "m", Text: "mean(x)"}} },
		"used": func(p *spec.Pipeline) {
			p.Sources[0].Where, p.Sources[0].Derive = "ok", []spec.Named{{Name: "d", Text: "$record.a.b * 2"}}
			p.GroupBy, p.Aggregates = []string{"id"}, []spec.Named{{Name: "m", Text: "max(wave[*])"}}
		},
	} {
		if _, log := watch(t, change).decode(record); log != "" {
			t.Errorf("%s: got %s", name, log)
		}
	}
}

// A producer writes ids as keys, and long arrays. Lines are short and few, and their advice stays
// below the limit of fields.
func TestLogOfWideRecordsIsBounded(t *testing.T) {
	w := watch(t, func(*spec.Pipeline) {})
	w.serde.decoding.thorough = true
	lines := 0
	for i := range 15 {
		var members []string
		for j := range 1200 {
			members = append(members, fmt.Sprintf(`"id%d_%d":1`, i, j))
		}
		w.decode(`{"ids":{` + strings.Join(members, ",") + `},"wave":[` + strings.Repeat("1,", 5000) + `1]}`)
		w.serde.logNumbers()
		log := w.log.String()
		if lines += strings.Count(log, "\n"); len(log) > 1000 || strings.Contains(log, "ids.*") || i == 0 && !strings.Contains(log, "and 1181 more") {
			t.Fatalf("got %s", log)
		}
	}
	if lines != 10 {
		t.Errorf("got %d lines", lines)
	}
	if _, log := watch(t, func(*spec.Pipeline) {}).decode(`{"wave":[` + strings.Repeat("1,", 5000) + `1]}`); !strings.Contains(log, "'*[:]'") {
		t.Errorf("got %s", log)
	}
}

// After the first records, a few per second are looked at, however many come.
func TestFewRecordsAreLookedAt(t *testing.T) {
	var in inspector
	batch, now, looked := slices.Repeat([]*kgo.Record{{}}, 100), time.Unix(1_700_000_000, 0), 0
	for range 1000 {
		looked += len(in.pick("a", batch, now))
		now = now.Add(10 * time.Millisecond)
	}
	if want := lookBurst + int(10*time.Second/lookEvery); looked < want-1 || looked > want {
		t.Errorf("looked at %d records in 10 s, want %d", looked, want)
	}
}

// randomObject writes an object in which no two leaves have one path. Its numbers are 1.
func randomObject(r *rand.Rand, depth int) string {
	var members []string
	for _, key := range []string{"a", "b", "c.d", "count", "e[f]"} {
		value := []string{"1", "1", `"1"`, "null", "NaN", "[1,1]"}[r.IntN(6)]
		if depth > 0 && r.IntN(3) == 0 && key != "e[f]" {
			value = randomObject(r, depth-1)
		}
		if r.IntN(3) > 0 {
			members = append(members, fmt.Sprintf("%q:%s", key, value))
		}
	}
	return "{" + strings.Join(members, ",") + "}"
}

// Under any glob, no number is both aggregated and named. Under ** or without fields, each is one of the two.
func TestEachNumberIsAggregatedOrNamed(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := range testsize.Rounds(600, 20_000) {
		record, glob := randomObject(r, 2), []string{"", "**", "*.*", "a.**", "**.a", "c*"}[i%6]
		w := watch(t, func(p *spec.Pipeline) { p.Sources[0].Fields = strings.Fields(glob) })
		b, _ := w.decode(record)
		c, leaves := w.serde.plan.NewCoverage(0), plainjson.Leaves([]byte(record), "")
		c.Add(leaves, nil)
		var named []string
		for _, o := range c.News() {
			named = append(named, o.Paths...)
		}
		for _, l := range leaves {
			taken := slices.ContainsFunc(b.Fields, func(f stream.Field) bool { return f.Path == l.First() && !math.IsNaN(b.Numbers[f.Slot][0]) })
			name := l.Range()
			if array, isFlat := planner.FlatArray(l); isFlat {
				name = array.Name() + stream.Each
			}
			if is := slices.Contains(named, name); is && taken || l.IsNumber() && i%6 < 2 && !is && !taken {
				t.Fatalf("%s with %q: %s is named %t and aggregated %t", record, glob, l.Range(), is, taken)
			}
		}
	}
}

func TestEntriesOfAGroupAreNoMeasurements(t *testing.T) {
	w := watch(t, func(p *spec.Pipeline) { p.GroupBy = []string{"tags.*"} })
	if _, log := w.decode(`{"w":1,"tags":{"core":1},"tagsize":{"n":2}}`); !strings.Contains(log, "fields=[tagsize.n]") {
		t.Errorf("got %s", log)
	}
}

func TestFieldTimeMayBeTheEventTime(t *testing.T) {
	w := watch(t, func(p *spec.Pipeline) { p.Sources[0].Time = nil })
	if _, log := w.decode(`{"w":1,"time":1700000000}`); !strings.Contains(log, "if_time_is_the_event_time=\"`time: time") {
		t.Errorf("got %s", log)
	}
}
