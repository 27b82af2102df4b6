package supervisor_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/sr"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// This file checks that no format, and nothing that remembers keys, keeps a reference to the bytes of a record.

// visit is a record that can be written in each format.
type visit struct {
	user, page string
	total      int // a counter of the user, which is also the event time in seconds after world.April
}

// Each user has two visits in the first minute, and the last visit closes all windows before it.
var visits = []visit{{"ann", "home", 1}, {"bob", "cart", 2}, {"ann", "shop", 4}, {"bob", "exit", 8}, {"ann", "late", 3600}}

func (v visit) at() time.Time { return world.April.Add(time.Duration(v.total) * time.Second) }

func (v visit) json(*world.World) string {
	return fmt.Sprintf(`{"user":%q,"page":%q,"total":%d}`, v.user, v.page, v.total)
}

func (v visit) avro(w *world.World) string {
	id := w.Register(world.Record(`{"name":"user","type":"string"},{"name":"page","type":"string"}`), "events")
	return string(world.Framed(id, fmt.Appendf(nil, "%c%s%c%s", 2*len(v.user), v.user, 2*len(v.page), v.page)...))
}

func (v visit) protobuf(w *world.World) string {
	const schema = `syntax = "proto3"; message M { string user = 1; string page = 2; int32 total = 3; }`
	return w.Framed("events", sr.TypeProtobuf, schema, v.json(w))[0]
}

func (v visit) jsonSchema(w *world.World) string {
	return w.Framed("events", sr.TypeJSON, `{"properties": {"user": {"type": "string"}, "page": {"type": "string"}}}`, v.json(w))[0]
}

func (v visit) line(*world.World) string {
	return fmt.Sprintf("visits,user=%s page=%q", v.user, v.page)
}

func (v visit) text(*world.World) string { return v.user + " " + v.page }

func (v visit) otlpJSON(*world.World) string {
	return fmt.Sprintf(`{"resourceMetrics":[{"resource":{"attributes":[{"key":"user","value":{"stringValue":%q}}]},`+
		`"scopeMetrics":[{"metrics":[{"name":"visits","gauge":{"dataPoints":[{"timeUnixNano":"%d","asInt":1,`+
		`"attributes":[{"key":"page","value":{"stringValue":%q}}]}]}}]}]}]}`, v.user, v.at().UnixNano(), v.page)
}

func (v visit) otlp(w *world.World) string {
	var data metrics.MetricsData
	if err := protojson.Unmarshal([]byte(v.otlpJSON(w)), &data); err != nil {
		w.T.Fatal(err)
	}
	value, err := proto.Marshal(&data)
	if err != nil {
		w.T.Fatal(err)
	}
	return string(value)
}

func TestOverwritingChangesNoResult(t *testing.T) {
	world.RunBeside(t)
	table := filepath.Join(t.TempDir(), "users.csv")
	if err := os.WriteFile(table, []byte("user,team\nann,red\nbob,blue\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const (
		// Decoders may copy a value that is only grouped or kept, but word gets a view of the record, and returns one.
		ends       = "aggregates: {a: first(page), b: last(page), c: 'first(word(page, 0))', d: 'last(word(user, 0))'}"
		byUser     = "window: 1m, group_by: user, " + ends
		attributes = `format: otlp, derive: {user: 'resource["user"]', page: 'attributes["page"]'}`
		byResource = "window: 1m, group_by: [name, resource.*], " + ends
		pages      = `"a":"home","b":"shop","c":"home","d":"ann"`
	)
	for name, c := range map[string]struct {
		encode           func(visit, *world.World) string
		source, settings string
		want             string // a part of the results
	}{
		"Avro":          {visit.avro, "", byUser, pages},
		"Protobuf":      {visit.protobuf, "", byUser, pages},
		"JSON Schema":   {visit.jsonSchema, "", byUser, pages},
		"line protocol": {visit.line, "format: influx", "window: 1m, " + ends, pages},
		"OTLP":          {visit.otlp, attributes, byResource, pages},
		"OTLP in JSON":  {visit.otlpJSON, attributes, byResource, pages},
		"text": {visit.text, "format: text, derive: {user: 'word(value, 0)'}",
			"window: 1m, group_by: user, aggregates: {a: first(value), b: last(value)}", `"a":"ann home","b":"ann shop"`},
		"lookup": {visit.json, fmt.Sprintf("format: json, lookup: {users: {file: %q, key: user}}", table),
			"window: 1m, group_by: users.team, " + ends, pages},
		"series":   {visit.json, "format: json", "window: 1m, series: user, aggregates: {n: increase(total)}", `"n":9`},
		"sessions": {visit.json, "format: json", "window: {session: 1m}, group_by: user, " + ends, pages},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			plan := testkit.Parsed(t, fmt.Sprintf("pipelines: {p: {source: {topics: events, %s}, %s, idle: off, "+
				"sink: {topic: out, format: json}}}", c.source, c.settings))
			run := func(change func(*kafka.Config), afterEach func()) []string {
				w := world.New(t, 1, map[string]int32{"events": 1, "out": 1})
				var process *program.Process
				for i, v := range visits {
					w.PutTexts("events", 0, v.at(), c.encode(v, w))
					if i == 0 { // The topic has its schema now.
						process = program.Launch(w, change, plan)
					}
					time.Sleep(5 * time.Second)
					afterEach()
				}
				if err := process.Stop(); err != nil {
					t.Error(err)
				}
				return w.Texts("out")
			}
			want := run(nil, func() {})
			if !strings.Contains(strings.Join(want, "\n"), c.want) {
				t.Fatalf("the results %q do not have %s", want, c.want)
			}

			var o overwriter
			before := 0
			got := run(o.install, func() {
				o.mu.Lock()
				defer o.mu.Unlock()
				if o.overwritten == before || len(o.fetched) > 0 {
					t.Error("a record was not overwritten before the next one was written")
				}
				before = o.overwritten
			})
			if !slices.Equal(got, want) {
				t.Errorf("overwriting changes the results to\n%q, from\n%q", got, want)
			}
		}))
	}
}
