package records

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

// traffic feeds a serde with the records of topics t and u. It needs the fake time of synctest.
type traffic struct {
	t      *testing.T
	serde  *Serde
	to     stream.Partition // gets the next records
	offset int64
	random *rand.Rand
}

func newTraffic(t *testing.T, source, rest string, versions ...sr.Schema) *traffic {
	fake := srfake.NewRegistry()
	for i, schema := range versions {
		fake.SeedSchema("t-value", i+1, i+1, schema)
	}
	plan := testkit.Parsed(t, "pipelines: {p: {window: 1m, sink: {topic: out}, source: {topics: [t, u], "+source+"}, "+rest+"}}")
	serde := New(plan, []*registry.Client{registry.Over(&changing{registry: fake.Handler()})}, nil, slog.New(slog.DiscardHandler))
	serde.WatchNumbers()
	return &traffic{t: t, serde: serde, to: stream.Partition{Topic: "t"}, random: rand.New(rand.NewPCG(1, 2))}
}

// batch decodes n records with a timestamp, each of which is one of the values.
func (f *traffic) batch(n int, at time.Time, values ...string) {
	f.t.Helper()
	var records []*kgo.Record
	for range n {
		value := []byte(values[f.random.IntN(len(values))])
		records = append(records, &kgo.Record{Topic: f.to.Topic, Offset: f.offset, Timestamp: at, Value: value})
		f.offset++
	}
	var rows Buffer
	rows.Reserve(n)
	if err := f.serde.Decode(f.t.Context(), f.to, records, &rows); err != nil || len(rows.Batches[0].Bad) > 0 {
		f.t.Fatalf("decoding %q: %v, %+v", values, err, rows.Batches[0].Bad)
	}
}

// problems returns the texts of the current findings.
func (f *traffic) problems() (texts string) {
	found, _ := f.serde.VanishedFields(func(string) bool { return true })
	for _, one := range found {
		texts += one.Text() + "\n"
	}
	return texts
}

// send decodes a few records every two seconds, and returns the first problems that appear.
func (f *traffic) send(period time.Duration, values ...string) (first string) {
	f.t.Helper()
	for range period / (2 * time.Second) {
		f.batch(5, time.Now(), values...)
		time.Sleep(2 * time.Second)
		if texts := f.problems(); first == "" {
			first = texts
		}
	}
	return first
}

func (f *traffic) quiet(period time.Duration, values ...string) {
	f.t.Helper()
	if got := f.send(period, values...); got != "" {
		f.t.Fatalf("false alarm during %q: %s", values, got)
	}
}

// alarm requires that the values raise a lasting problem within 80 seconds.
func (f *traffic) alarm(want string, values ...string) {
	f.t.Helper()
	f.send(80*time.Second, values...)
	if got := f.problems(); !strings.Contains(got, want) {
		f.t.Fatalf("after %q: got %q, want %q", values, got, want)
	}
}

func avroRecord(name string, fields ...string) sr.Schema {
	var all []string
	for _, field := range fields {
		all = append(all, `{"name":"`+field+`","type":"int"}`)
	}
	return sr.Schema{Schema: `{"type":"record","name":"` + name + `","fields":[` + strings.Join(all, ",") + `]}`}
}

const (
	asJSON        = "format: json, "
	countErrors   = "aggregates: {n: count_if(status >= 500)}"
	requestErrors = `aggregates: {n: 'count_if(type == "request" && status >= 500)'}`
	oldRequest    = `{"route":"/a","ms":3,"status":500}`
	newRequest    = `{"route":"/a","ms":3,"status_code":500}`
	bareRequest   = `{"route":"/a","ms":3}`
	suggestion    = "The records have status_code, which"
	wasCommon     = "was in nearly every record of topic t"
)

func TestFieldVanishesAndComesBack(t *testing.T) {
	const count = "aggregates: {n: count()}"
	proto := func(field string) sr.Schema {
		return sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message R { int32 ms = 1; int32 ` + field + ` = 2; }`}
	}
	table := filepath.Join(t.TempDir(), "codes.csv")
	if err := os.WriteFile(table, []byte("status,text\n500,bad\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	described := sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"object","properties":{"status":{"type":"integer"}}}`}
	for name, c := range map[string]struct {
		source, rest, before, after, want string
		versions                          []sr.Schema
	}{
		"aggregate":    {asJSON, countErrors, oldRequest, newRequest, suggestion, nil},
		"where":        {asJSON + "where: status >= 500", count, oldRequest, newRequest, suggestion, nil},
		"derive":       {asJSON + "derive: {bad: status >= 500}", "aggregates: {n: count_if(bad)}", oldRequest, newRequest, suggestion, nil},
		"group_by":     {asJSON, "group_by: status, " + count, oldRequest, newRequest, suggestion, nil},
		"series":       {asJSON, "series: status, aggregates: {n: increase(ms)}", oldRequest, newRequest, suggestion, nil},
		"unique":       {asJSON + "unique: status", count, oldRequest, newRequest, suggestion, nil},
		"lookup key":   {asJSON + "lookup: {codes: {key: status, file: '" + table + "'}}", "group_by: codes.text, " + count, oldRequest, newRequest, suggestion, nil},
		"listed":       {asJSON + "fields: [status]", "operations: max", oldRequest, newRequest, suggestion, nil},
		"mapped":       {asJSON + "map: {status: code}", "aggregates: {n: max(code)}", oldRequest, newRequest, suggestion, nil},
		"with default": {asJSON, "aggregates: {n: 'max(status ?? 0)'}", oldRequest, newRequest, suggestion, nil},
		"dropped":      {asJSON, countErrors, oldRequest, bareRequest, wasCommon, nil},
		"null":         {asJSON, countErrors, oldRequest, `{"route":"/a","ms":3,"status":null}`, wasCommon, nil},
		"unlike name":  {asJSON, countErrors, oldRequest, `{"route":"/a","ms":3,"code":500}`, "The records have code,", nil},
		"two at once":  {asJSON, countErrors, `{"id":1,"at":2,"ms":3,"status":5}`, `{"id":1,"at":2,"took":3,"code":5}`, wasCommon, nil},
		"camel case":   {asJSON, "aggregates: {n: sum(net_price)}", `{"user_id":1,"net_price":2}`, `{"userId":1,"netPrice":2}`, "have netPrice,", nil},
		"both, then one": {
			asJSON, countErrors, `{"ms":3,"status":500,"status_code":500}`, `{"ms":3,"status_code":500}`, suggestion, nil,
		},
		"new version":  {asJSON, countErrors, `{"app":"v1","status":500}`, `{"app":"v2","status_code":500}`, suggestion, nil},
		"new slot":     {asJSON, countErrors, `{"slot":"blue","status":500}`, `{"slot":"green","status_code":500}`, suggestion, nil},
		"nested":       {asJSON, "aggregates: {n: max(a.status)}", `{"a":{"status":5,"ms":1}}`, `{"b":{"status":5,"ms":1}}`, "have b.status,", nil},
		"entries":      {asJSON, "group_by: tags.*, " + count, `{"x":1,"tags":{"a":"b"}}`, `{"x":1,"labels":{"a":"b"}}`, "have labels,", nil},
		"within array": {asJSON + "within: a", countErrors, `{"a":[` + oldRequest + `,` + oldRequest + `]}`, `{"a":[` + newRequest + `,` + newRequest + `]}`, suggestion, nil},
		"among other kinds": {
			asJSON + `where: 'route == "/a"'`, countErrors, oldRequest + "\n" + `{"job":1}`, bareRequest + "\n" + `{"job":1,"status":0}`, wasCommon, nil,
		},
		"Influx": {"format: influx", countErrors, "http,route=a ms=3,status=500", "http,route=a ms=3,status_code=500", suggestion, nil},
		"Avro renamed": {
			"", countErrors, withID(1, "\x02\x04"), withID(2, "\x02\x04"), suggestion,
			[]sr.Schema{avroRecord("R", "ms", "status"), avroRecord("R", "ms", "status_code")},
		},
		"Avro dropped": {
			"", countErrors, withID(1, "\x02\x02\x04"), withID(2, "\x02"), wasCommon,
			[]sr.Schema{avroRecord("R", "ms", "size", "status"), avroRecord("R", "id")},
		},
		"Protobuf":    {"", countErrors, withID(1, "\x00\x08\x01\x10\x02"), withID(2, "\x00\x08\x01\x10\x02"), suggestion, []sr.Schema{proto("status"), proto("status_code")}},
		"JSON Schema": {"", countErrors, withID(1, oldRequest), withID(1, newRequest), suggestion, []sr.Schema{described}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newTraffic(t, c.source, c.rest, c.versions...)
				for range 2 {
					f.quiet(30*time.Second, c.before)
					f.alarm(c.want, c.after)
				}
				f.quiet(2*time.Second, c.before)
			})
		})
	}
}

func TestMessyTrafficHasNoVanishedField(t *testing.T) {
	const sum = "aggregates: {n: sum(amount)}"
	const sale = `{"type":"sale","id":1,"amount":5}`
	rare := append(strings.Fields(strings.Repeat(`{"id":1,"amount_due":2} `, 300)), `{"id":1,"amount_due":2,"amount":5}`)
	// Each phase lasts for five minutes.
	for name, c := range map[string]struct {
		source, rest string
		phases       [][]string
		versions     []sr.Schema
	}{
		"optional":                  {asJSON, sum, [][]string{{`{"id":1,"amount":5}`, `{"id":1}`}, {`{"id":1}`}}, nil},
		"rare":                      {asJSON, sum, [][]string{{`{"id":1}`}, {`{"id":1}`, `{"id":1}`, `{"id":1,"amount":5}`}, {`{"id":1}`}}, nil},
		"rare and similar":          {asJSON, sum, [][]string{{rare[0], rare[300]}, rare, rare, rare}, nil},
		"null and similar":          {asJSON, sum, [][]string{{`{"amount":null,"amount_due":2}`}}, nil},
		"default":                   {asJSON, "aggregates: {n: 'sum(amount ?? 0)'}", [][]string{{`{"id":1,"amount":5}`}, {`{"id":1}`, `{"id":1,"tip":1}`}}, nil},
		"migration":                 {asJSON, "aggregates: {n: 'max(status_code ?? status)'}", [][]string{{oldRequest}, {`{"status":5,"status_code":5}`}, {newRequest}}, nil},
		"kind by label":             {asJSON, sum, [][]string{{sale}, {`{"type":"view","id":1}`}, {sale}, {`{"type":"refund","id":1,"refund_amount":5}`}}, nil},
		"kind by word":              {asJSON, sum, [][]string{{`{"what":"sale","amount":5}`}, {`{"what":"view"}`}}, nil},
		"kind by word and similar":  {asJSON, sum, [][]string{{`{"what":"sale","amount":5}`}, {`{"what":"refund","refund_amount":5}`}}, nil},
		"kind by label and similar": {asJSON, sum, [][]string{{sale}, {`{"type":"bill","id":1,"amount_due":5}`}}, nil},
		"unseen and tested":         {asJSON, "aggregates: {n: count_if(user != nil)}", [][]string{{`{"user_agent":"curl"}`}}, nil},
		"unseen with default":       {asJSON, "aggregates: {n: 'sum(discount ?? 0)'}", [][]string{{`{"discount_eligible":true,"discount_limit":5}`}}, nil},
		"unseen beside boolean":     {asJSON, sum, [][]string{{`{"amount_known":false}`}}, nil},
		"unseen kind":               {asJSON, requestErrors, [][]string{{`{"type":"heartbeat","disk_status":0}`}}, nil},
		"kind by number":            {asJSON, sum, [][]string{{`{"msgType":1,"amount":5}`}, {`{"msgType":2}`}}, nil},
		"kind by fields":            {asJSON, sum, [][]string{{`{"at":1,"host":"h1","id":1,"amount":5}`}, {`{"at":1,"host":"h1","uptime":5}`}}, nil},
		"kinds in spec":             {asJSON, "aggregates: {n: sum(gas), m: sum(kwh)}", [][]string{{`{"id":1,"gas":5}`}, {`{"id":1,"kwh":5}`}, {`{"id":1,"gas":5}`}}, nil},
		"kind left out":             {asJSON + "where: id == 1", sum, [][]string{{`{"id":1,"amount":5}`}, {`{"id":2}`}}, nil},
		"kind in where":             {asJSON + `where: 'type == "sale" && amount > 1'`, sum, [][]string{{sale}, {`{"type":"view","id":1}`}}, nil},
		"Influx kinds":              {"format: influx", sum, [][]string{{"sales,shop=a1 amount=5"}, {"views,shop=a1 n=5"}}, nil},
		"Avro kinds": {
			"", sum, [][]string{{withID(1, "\x02\x04")}, {withID(2, "\x02\x04")}},
			[]sr.Schema{avroRecord("Sale", "id", "amount"), avroRecord("Refund", "id", "refund_amount")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newTraffic(t, c.source, c.rest, c.versions...)
				for _, values := range c.phases {
					f.quiet(5*time.Minute, values...)
				}
			})
		})
	}
}

func TestUnseenFieldWithSimilarName(t *testing.T) {
	for _, c := range []struct{ rest, record, want string }{
		{countErrors, `{"http_status":500}`, "have http_status,"},
		{requestErrors, `{"type":"request","status_code":500}`, suggestion},
		{"aggregates: {n: 'sum(net_price ?? 0)'}", `{"netPrice":2}`, "have netPrice,"},
	} {
		synctest.Test(t, func(t *testing.T) { newTraffic(t, asJSON, c.rest).alarm(c.want, c.record) })
	}
}

func TestHistoriesOfAField(t *testing.T) {
	for name, history := range map[string]func(*testing.T, *traffic){
		"restart after the rename": func(_ *testing.T, f *traffic) {
			f.alarm("has been missing from topic t at least since", newRequest)
			f.alarm(suggestion, newRequest)
			f.quiet(time.Minute, oldRequest)
		},
		"rolling upgrade": func(_ *testing.T, f *traffic) {
			f.quiet(time.Minute, oldRequest)
			f.quiet(10*time.Minute, oldRequest, bareRequest)
			f.alarm(wasCommon, bareRequest)
		},
		"renamed in one of several kinds": func(_ *testing.T, f *traffic) {
			f.quiet(time.Minute, oldRequest, `{"uptime":1}`)
			f.alarm(suggestion, newRequest, `{"uptime":1}`)
		},
		"one of two topics": func(_ *testing.T, f *traffic) {
			f.quiet(time.Minute, oldRequest)
			f.to.Topic = "u"
			f.quiet(3*time.Minute, `{"job":"a","queue":"b","exit_status":0}`)
			f.alarm("topic u", newRequest)
		},
		"short gaps make it optional": func(_ *testing.T, f *traffic) {
			f.quiet(time.Minute, oldRequest)
			f.quiet(40*time.Second, bareRequest)
			f.quiet(time.Minute, oldRequest)
			f.quiet(5*time.Minute, bareRequest)
		},
		"the third night is normal": func(_ *testing.T, f *traffic) {
			for range mostReturns {
				f.quiet(time.Minute, oldRequest)
				f.alarm(wasCommon, bareRequest)
			}
			f.quiet(time.Minute, oldRequest)
			f.quiet(5*time.Minute, bareRequest)
		},
		"the topic falls silent": func(t *testing.T, f *traffic) {
			f.quiet(time.Minute, oldRequest)
			time.Sleep(time.Hour)
			f.quiet(2*time.Second, oldRequest)
			f.batch(50, time.Now(), newRequest)
			time.Sleep(leastGap)
			f.batch(1, time.Now(), newRequest)
			if got := f.problems(); !strings.Contains(got, suggestion) {
				t.Errorf("got %q", got)
			}
		},
		"the last records of the day are null": func(t *testing.T, f *traffic) {
			f.quiet(time.Minute, oldRequest)
			f.quiet(10*time.Second, `{"route":"/a","ms":3,"status":null}`)
			time.Sleep(time.Hour)
			if got := f.problems(); got != "" {
				t.Error(got)
			}
			f.quiet(5*time.Minute, `{"uptime":1}`)
		},
		"one clock is fast": func(_ *testing.T, f *traffic) {
			f.quiet(time.Minute, oldRequest)
			f.batch(1, time.Now().Add(10*time.Minute), oldRequest)
			f.alarm("missing since "+time.Now().UTC().Format(time.RFC3339), newRequest)
		},
		"the gap begins with a fast clock": func(_ *testing.T, f *traffic) {
			f.quiet(time.Minute, oldRequest)
			f.batch(1, time.Now().Add(10*time.Minute), newRequest)
			f.alarm("missing since "+time.Now().UTC().Format(time.RFC3339), newRequest)
		},
		"a partition never had it": func(_ *testing.T, f *traffic) {
			f.quiet(time.Minute, oldRequest)
			f.to.ID = 1
			f.quiet(5*time.Minute, bareRequest)
		},
		"backlog with nights": func(_ *testing.T, f *traffic) {
			for hours := 48; hours > 0; hours -= 24 {
				f.batch(100, time.Now().Add(-time.Duration(hours)*time.Hour), oldRequest)
				f.batch(100, time.Now().Add(-time.Duration(hours-12)*time.Hour), bareRequest)
			}
			f.quiet(5*time.Minute, bareRequest)
		},
		"the end of a backlog is not counted": func(t *testing.T, f *traffic) {
			f.batch(100, time.Now(), oldRequest)
			for range mostSavedRows / 500 {
				f.batch(500, time.Now(), bareRequest)
			}
			f.batch(100, time.Now(), oldRequest)
			time.Sleep(time.Hour)
			if got := f.problems(); got != "" {
				t.Error(got)
			}
		},
		"a replay clears nothing": func(t *testing.T, f *traffic) {
			began := time.Now()
			f.quiet(time.Minute, oldRequest)
			f.alarm(suggestion, newRequest)
			f.offset = 0
			f.batch(50, began, oldRequest)
			if f.problems() == "" {
				t.Error("the problem has cleared")
			}
		},
		"the topic moves away": func(t *testing.T, f *traffic) {
			f.alarm(suggestion, newRequest)
			found, forgotten := f.serde.VanishedFields(func(string) bool { return false })
			if got := fmt.Sprint(found, forgotten, f.problems()); got != "[] [t]" {
				t.Errorf("got %s", got)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { history(t, newTraffic(t, asJSON, countErrors)) })
		})
	}
}

func TestListedArrayVanishes(t *testing.T) {
	const before = `{"ms":3,"wave":[1,2]}`
	for after, want := range map[string]string{
		`{"ms":3}`:               "Field wave[:], which the spec reads in source.fields[1], " + wasCommon,
		`{"ms":3,"waves":[1,2]}`: "add waves[:] to fields",
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newTraffic(t, asJSON+"fields: [ms, 'wave[:]']", "operations: max")
			f.quiet(2*time.Minute, before)
			f.alarm(want, after)
		})
	}
}
