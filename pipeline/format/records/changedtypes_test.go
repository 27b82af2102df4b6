package records

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

// changing reads topics t and u into one sink, and reports to a board. It needs the fake time of synctest.
type changing struct {
	t        *testing.T
	serde    *Serde
	board    *problems.Board
	registry http.Handler
	down     bool // the registry fails to list versions
}

func newChanging(t *testing.T, source string, versions ...sr.Schema) *changing {
	fake := srfake.NewRegistry()
	for i, schema := range versions {
		fake.SeedSchema("t-value", i+1, i+1, schema)
	}
	log := slog.New(slog.DiscardHandler)
	c := &changing{t: t, board: problems.New(log), registry: fake.Handler()}
	plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: sum, sink: {topic: out}, source: {topics: [t, u], "+source+"}}}")
	c.serde = New(plan, []*registry.Client{registry.Over(c)}, nil, log)
	c.serde.Problems = c.board
	c.serde.WatchNumbers()
	return c
}

func (c *changing) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if c.down && strings.HasSuffix(r.URL.Path, "/versions") {
		w.WriteHeader(http.StatusServiceUnavailable)
	} else {
		c.registry.ServeHTTP(w, r)
	}
	return w.Result(), nil
}

// read decodes the values every 10 seconds, for longer than a problem lingers. The only active problem must then
// contain want, or there must be none if want is empty. It returns the settings in the action.
func (c *changing) read(topic, want string, values ...string) (settings string) {
	c.t.Helper()
	for range 70 {
		var records []*kgo.Record
		for i, value := range values {
			records = append(records, &kgo.Record{Topic: topic, Offset: int64(i), Timestamp: time.Unix(17e8, 0), Value: []byte(value)})
		}
		var rows Buffer
		rows.Reserve(len(records))
		if err := c.serde.Decode(c.t.Context(), stream.Partition{Topic: topic}, records, &rows); err != nil || len(rows.Batches[0].Bad) > 0 {
			c.t.Fatalf("decoding %q: %v, %+v", values, err, rows.Batches[0].Bad)
		}
		time.Sleep(10 * time.Second)
		c.board.Tick()
	}
	active := c.board.Active()
	if want == "" && len(active) == 0 {
		return ""
	}
	if want == "" || len(active) != 1 || active[0].Code != finding.FieldTypeChanged || active[0].Count != 1 ||
		!strings.Contains(active[0].Examples[0].Message, want) || time.Since(active[0].Since) <= problems.Linger {
		c.t.Fatalf("after %q: got %+v, want %q without interruption", values, active, want)
	}
	return strings.ReplaceAll(strings.Join(regexp.MustCompile("`[^`]*`").FindAllString(active[0].Examples[0].Action, -1), ", "), "`", "")
}

func avroVersion(name, typ string) sr.Schema {
	return sr.Schema{Schema: `{"type":"record","name":"` + name + `","fields":[{"name":"k","type":"int"},{"name":"x","type":"` + typ + `"}]}`}
}

const eightZeros = "\x00\x00\x00\x00\x00\x00\x00\x00"

func TestFieldThatStopsBeingANumber(t *testing.T) {
	avro := func(typ string) []sr.Schema { return []sr.Schema{avroVersion("R", "double"), avroVersion("R", typ)} }
	proto := func(typ string) sr.Schema {
		return sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; package a.b; message Other {} message R { int32 k = 1; ` + typ + ` x = 2; }`}
	}
	described := func(typ string) sr.Schema {
		return sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"object","properties":{"k":{"type":"integer"},"x":{"type":"` + typ + `"}}}`}
	}
	const inSchema = "Field x of topic t changed from double to string in schema 2, so its statistics are null."
	const inRecords = "x of topic t changed from a number to a string"
	double := withID(1, "\x02"+eightZeros)
	for name, c := range map[string]struct {
		source, number, other, want string
		versions                    []sr.Schema
	}{
		"Avro":           {"fields: '*', ", double, withID(2, "\x02\x027"), inSchema, avro("string")},
		"Avro boolean":   {"", double, withID(2, "\x02\x01"), "double to boolean", avro("boolean")},
		"Avro bytes":     {"", double, withID(2, "\x02\x027"), "double to bytes", avro("bytes")},
		"Protobuf":       {"", withID(1, "\x02\x02\x08\x01"), withID(2, "\x02\x02\x08\x01\x12\x017"), inSchema, []sr.Schema{proto("double"), proto("string")}},
		"JSON Schema":    {"", withID(1, `{"k":1,"x":7}`), withID(2, `{"k":1,"x":"7"}`), inSchema, []sr.Schema{described("number"), described("string")}},
		"JSON":           {"format: json, ", `{"k":1,"x":7}`, `{"k":1,"x":"7"}`, inRecords, nil},
		"JSON with unit": {"format: json, ", `{"k":1,"x":7}`, `{"k":1,"x":"7 C"}`, "has had strings instead of numbers", nil},
		"JSON object":    {"format: json, ", `{"k":1,"x":7}`, `{"k":1,"x":{"v":7}}`, "to an object", nil},
		"JSON nested":    {"format: json, fields: '**', ", `{"k":1,"a":{"x":7}}`, `{"k":1,"a":{"x":"7"}}`, inRecords, nil},
		"JSON elements":  {"format: json, within: a, ", `{"a":[{"k":1,"x":7}]}`, `{"a":[{"k":1},{"k":1,"x":"7"}]}`, inRecords, nil},
		"Influx":         {"format: influx, ", `m k=1,x=7`, `m k=1,x="7"`, inRecords, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newChanging(t, c.source, c.versions...)
				w.read("t", "", c.number)
				w.read("u", "", c.other) // It was never a number in this topic.
				settings := w.read("t", c.want, c.other)
				w.read("t", "", c.number)

				for more, want := range map[string]string{settings: "", "where: k == 2": "", "where: k == 1": c.want} {
					w = newChanging(t, c.source+more, c.versions...)
					w.read("t", "", c.number)
					w.read("t", want, c.other)
				}
				if c.versions != nil {
					restarted := newChanging(t, c.source, c.versions...)
					restarted.down = true
					restarted.read("t", "", c.other)
					restarted.down = false
					restarted.read("t", c.want, c.other)
				}
			})
		})
	}
}

func TestSchemasThatAreNotAChangeOfType(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		text := withID(1, "\x02\x027")
		becomesNumber := newChanging(t, "", avroVersion("R", "string"), avroVersion("R", "double"))
		becomesNumber.read("t", "", text)
		twoKinds := newChanging(t, "", avroVersion("Status", "string"), avroVersion("Reading", "double"))
		twoKinds.read("t", "", withID(2, "\x02"+eightZeros), text)
		if events := fmt.Sprint(twoKinds.board.Events()); !strings.Contains(events, "is a number in other schemas") {
			t.Errorf("got %s", events)
		}
	})
}

func TestOtherValuesAmongNumbers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newChanging(t, "format: json")
		w.read("t", "", `{"x":"n/a"}`, `{"x":7}`, `{"x":null}`, `{"x":"n/a"}`)
		w.read("t", "", `{"x":null}`, `{"x":"NaN"}`, `{}`)
		w.read("t", "", `{"x":"7"}`, `{"x":7}`) // Both are aggregated.

		grouped := newChanging(t, "format: json}, group_by: k, aggregates: {n: count(k)")
		grouped.read("t", "to a string", `{"k":1,"x":"7"}`, `{"k":2,"x":7}`) // One of two devices has changed.
		grouped.read("t", "", `{"k":1,"x":7}`, `{"k":2,"x":"n/a"}`)
	})
}

// mustNotClaimAChange checks that the active problem does not say in which direction a type has changed.
func (c *changing) mustNotClaimAChange() {
	c.t.Helper()
	p := c.board.Active()[0]
	if text := p.Title + ". " + p.First().Text(); regexp.MustCompile("no longer|changed from|type back").MatchString(text) {
		c.t.Errorf("got %s", text)
	}
}

func TestOnlyTheRegistryGivesTheDirectionOfAChange(t *testing.T) {
	const neutral = "Field x of topic t is of type string in the records with schema"
	synctest.Test(t, func(t *testing.T) {
		beingFixed := newChanging(t, "", avroVersion("R", "string"), avroVersion("R", "double"))
		beingFixed.read("t", neutral, withID(2, "\x02"+eightZeros), withID(1, "\x02\x027"))
		beingFixed.mustNotClaimAChange()

		broken := newChanging(t, "", avroVersion("R", "double"), avroVersion("R", "string"))
		broken.down = true
		broken.read("t", neutral, withID(1, "\x02"+eightZeros), withID(2, "\x02\x027"))
		broken.down = false
		broken.read("t", "changed from double to string", withID(2, "\x02\x027"))
	})
}

func TestConvertedFieldIsReportedUntilItIsExcluded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const derive = "derive: {y: number(x)}"
		versions := []sr.Schema{avroVersion("R", "double"), avroVersion("R", "string")}
		text := withID(2, "\x02\x027")
		if got := newChanging(t, derive, versions...).read("t", "changed from", text); !strings.Contains(got, "exclude_fields") {
			t.Errorf("the advice is %s", got)
		}
		newChanging(t, derive+", exclude_fields: x", versions...).read("t", "", text)
	})
}

func TestSensorThatIsOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newChanging(t, "format: json")
		outage := slices.Repeat([]string{`{"x":"n/a"}`}, 2*leastRun)
		w.read("t", "", append([]string{`{"x":7}`}, outage...)...) // Each outage lasts 10 seconds.
		w.read("t", "has had strings instead of numbers for at least 5 minutes", outage...)
		w.mustNotClaimAChange()
		w.read("t", "", `{"x":7}`)
	})
}

func TestAdviceSaysWhatElseItExcludes(t *testing.T) {
	const (
		elements = "the statistics of x[0], x[1]"
		others   = "the source's other topics"
	)
	parse := func(typ string) *format.Schema {
		schema, err := avro.ParseSchema(`{"type": "record", "name": "R", "fields": [{"name": "x", "type": ` + typ + `}]}`)
		if err != nil {
			t.Fatal(err)
		}
		return schema
	}
	for source, want := range map[string][]string{
		`topics: "t*", fields: ["*", "*[0:2]"]`: {elements, others},
		`topics: t, fields: ["*", "*[0:2]"]`:    {elements},
		`topics: [t, u]`:                        {others},
		`topics: t, fields: ["*", "x[0:2]"]`:    nil, // Elements that are listed by name stay.
	} {
		// A counter cannot have [:], which would be advised otherwise.
		plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: increase, source: {"+source+"}}}")
		changes := NewTypeChanges(plan, 0, "t", parse(`{"type": "array", "items": "double"}`), "schema 2")
		changes.Compare(parse(`"double"`), true)
		action := changes.Findings()[0].Action
		for _, phrase := range []string{elements, others} {
			if strings.Contains(action, phrase) != slices.Contains(want, phrase) {
				t.Errorf("%s: got %q, want it to name %q", source, action, want)
			}
		}
	}
}

func TestChangesBetweenNumbersArraysAndBooleans(t *testing.T) {
	const (
		wide    = `fields: ["*", "*[:]"], booleans: true, `
		notList = "x of topic t was an array of numbers, but has other values"
	)
	schemaOf := func(typ string) sr.Schema {
		return sr.Schema{Schema: `{"type":"record","name":"R","fields":[{"name":"x","type":` + typ + `}]}`}
	}
	versions := []sr.Schema{
		schemaOf(`"double"`), schemaOf(`{"type":"array","items":"double"}`), schemaOf(`"boolean"`), schemaOf(`"string"`),
		schemaOf(`{"type":"array","items":"string"}`),
	}
	number := withID(1, eightZeros)
	array := withID(2, "\x02"+eightZeros+"\x00")
	boolean := withID(3, "\x01")
	for _, c := range []struct{ source, before, after, want, advice string }{
		{wide, number, array, "", ""},
		{wide, array, number, "", ""},
		{wide, number, boolean, "", ""},
		{"", number, array, "changed from double to ", "fields: ['*', '*[:]']"},
		{"fields: 'x*'", number, array, "changed from double to ", "fields: ['x*', 'x*[:]']"},
		{"", number, boolean, "changed from double to boolean", "booleans: true"},
		{wide, array, withID(4, "\x027"), "to string in schema 4", "exclude_fields: [x]"},
		{wide, array, withID(5, "\x02\x027\x00"), "in schema 5", "exclude_fields: [x]"},
		{"fields: '*[*]'", array, number, "is of type double", "exclude_fields: [x]"},

		{wide, `{"x":7}`, `{"x":[7,8]}`, "", ""},
		{wide, `{"x":7}`, `{"x":["n/a",8]}`, "", ""},
		{wide, `{"x":7}`, `{"x":[ ]}`, "", ""},
		{wide, `{"x":[7]}`, `{"x":7}`, "", ""},
		{wide, `{"x":[7]}`, `{"x":[true]}`, "", ""},
		{wide, `{"x":[7]}`, `{"x":[null,"NaN"]}`, "", ""},
		{wide, `{"x":7}`, `{"x":true}`, "", ""},
		{wide + "exclude_fields: ['x[0]']", `{"x":[7,8]}`, `{"x":["7",8]}`, "", ""},
		{"", `{"x":7}`, `{"x":[7,8]}`, "from a number to an array", "fields: ['*', '*[:]']"},
		{"", `{"x":7}`, `{"x":true}`, "from a number to a boolean", "booleans: true"},
		{wide, `{"x":7}`, `{"x":["on"]}`, "to an object or an array", "exclude_fields: [x]"},
		{wide, `{"x":[7]}`, `{"x":"7"}`, "has had strings instead of numbers", "exclude_fields: [x]"},
		{wide, `{"x":[7]}`, `{"x":{"a":7}}`, notList, "exclude_fields: [x]"},
		{wide, `{"x":[7]}`, `{"x":[7,"2.5"]}`, "", ""},
		{wide, `{"x":[7]}`, `{"x":["7","2.5"]}`, notList, "fields: ['*', '*[:]', 'x[:]']"},
		{"fields: '**[*]'", `{"a":{"x":[7]}}`, `{"a":{"x":["7","2.5"]}}`, notList, "fields: ['**[*]', 'a.x[*]']"},
		{"fields: '*[:]'", `{"x":[7]}`, `{"x":[true]}`, notList, "booleans: true"},
		{"fields: '*[:]'", `{"x":[7]}`, `{"x":7}`, notList, "exclude_fields: [x]"},
	} {
		t.Run(fmt.Sprintf("%s %q %q", c.source, c.before, c.after), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				format := map[bool]string{true: "format: json, "}[c.before[0] == '{']
				w := newChanging(t, format+c.source, versions...)
				w.read("t", "", c.before)
				if got := w.read("t", c.want, c.after); !strings.HasPrefix(got, c.advice) {
					t.Fatalf("the advice is %s", got)
				}
				if events := fmt.Sprint(w.board.Events()); c.want == "" && strings.Contains(events, "leave out") {
					t.Errorf("got %s", events)
				}
				if strings.HasPrefix(c.advice, "fields") {
					c.source = ""
				}
				mended := newChanging(t, format+c.advice+map[bool]string{true: ", "}[c.advice != ""]+c.source, versions...)
				mended.read("t", "", c.before)
				mended.read("t", "", c.after)
			})
		})
	}
}
