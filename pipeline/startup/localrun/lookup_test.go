package localrun

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// loadWithTables loads a pipeline whose tables are 0.csv, 1.csv and so on. A | in a table ends a line.
func loadWithTables(t testing.TB, pipeline string, tables ...string) spec.Pipeline {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for i, table := range tables {
		write(fmt.Sprint(i, ".csv"), strings.ReplaceAll(table, "|", "\n"))
	}
	write("p.yaml", "pipelines: {p: {"+pipeline+"}}")
	s, err := spec.Load([]string{filepath.Join(dir, "p.yaml")}, spec.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return s.Pipelines[0]
}

func serdeOf(plan *planner.Plan) *records.Serde {
	return records.New(plan, make([]*registry.Client, len(plan.Spec.Sources)), nil, slog.New(slog.DiscardHandler))
}

// joined runs a plan on the same values in each of its topics. It returns the sorted results of its first window size.
func joined(t *testing.T, plan *planner.Plan, values []string) (results []string, w *engine.Worker) {
	t.Helper()
	in := Input{Serde: serdeOf(plan)}
	for _, name := range plan.Exact() {
		topic := Topic{Name: name, Partitions: 1}
		for i, v := range values {
			topic.Records = append(topic.Records, &kgo.Record{
				Topic: name, Offset: int64(i), Key: []byte("007"), Value: []byte(v), Timestamp: now,
				Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("7")}},
			})
		}
		in.Topics = append(in.Topics, topic)
	}
	batches, err := decode(t.Context(), in)
	if err != nil {
		t.Fatal(err)
	}
	w, err = drive(plan, now.UnixNano(), batches, func(c *engine.Commit) {
		for _, letter := range c.DeadLetters {
			results = append(results, "bad: "+letter.Reason)
		}
		for _, r := range c.Results {
			text := fmt.Sprintf("%s %d", strings.TrimPrefix(r.Key, "a"), r.Count) // Without groups, the key is the topic.
			for _, x := range slices.Concat(r.Fields...) {
				text += fmt.Sprint(" ", x)
			}
			for i := range r.Aggregates {
				if x, s := r.Aggregate(i); s != nil {
					text += fmt.Sprintf(" %q", s)
				} else {
					text += fmt.Sprint(" ", x)
				}
			}
			if r.Sink == plan.Sink("a") {
				results = append(results, strings.TrimSpace(text))
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(results)
	return results, w
}

const (
	meters = "id;site;factor;on;until;serial|7;A;1,5;TRUE;31.01.2026;9007199254740993|007;01;1.000;FALSE;31.12.2025;1|" +
		"9007199254740993;C;;;31.12.9999;2|18446744073709552000;D;N/A;;;3|;E;1;;;4|;F;1;;;5"
	tariffs = "site,from,price|A,2026-01-01 01:00:01,9|A,,2|A,2026-01-01 01:00,3|01,2026-02-01,5"
	chained = "lookup: {m: {file: 0.csv, key: id}, t: {file: 1.csv, key: {site: m.site}, since: from}}, "
	count   = "aggregates: {n: count()}"
	bySite  = "group_by: m.site, aggregates: {s: sum(x)}"
)

func keyedBy(field string) string { return "lookup: {m: {file: 0.csv, key: {id: '" + field + "'}}}, " }

func compileLookup(t *testing.T, source, rest string, tables ...string) (*planner.Plan, error) {
	t.Helper()
	if !strings.Contains(source, "format:") {
		source = "format: json, " + source
	}
	text := fmt.Sprintf("source: {topics: a, %s}, window: {size: 1d, timezone: Europe/Berlin}, %s", source, rest)
	return planner.Compile(loadWithTables(t, text, append(tables, meters, tariffs)...), planner.Options{})
}

var threeMeters = []string{`{"id":7,"x":2}`, `{"id":"007","x":4}`, `{"id":8,"x":8}`}

func TestLookupResults(t *testing.T) {
	f := func(source, rest, want string, values ...string) {
		t.Helper()
		plan, err := compileLookup(t, source, rest)
		if err != nil {
			t.Errorf("%s, %s: %v", source, rest, err)
			return
		}
		if values == nil {
			values = threeMeters
		}
		results, _ := joined(t, plan, values)
		if got := strings.Join(results, "; "); got != want {
			t.Errorf("%s, %s:\ngot  %s\nwant %s", source, rest, got, want)
		}
	}
	const usual = `["01"] 1 4; ["A"] 1 2; [null] 1 8`
	f(chained, bySite, usual)
	f(chained+"map: {id: device}", bySite, usual)
	f(chained+"derive: {site: m.site}", "group_by: site, operations: [sum]", usual)
	f(keyedBy("k")+"derive: {k: 'sn ?? id'}", bySite, usual)
	f(chained, bySite, `["A"] 2 3; ["C"] 1 4; [null] 3 7`, `[{"id":"7","x":1},{"id":7.0,"x":2},{"id":9007199254740993,"x":4}]`,
		`{"id":9007199254740992,"x":1}`, `{"id":18446744073709551615,"x":2}`, `{"id":"","x":4,"m":{"site":"Z"}}`)
	f(keyedBy("k")+"derive: {k: abs(id)}", bySite, `["C"] 1 1`, `{"id":-9007199254740993,"x":1}`)
	f(keyedBy("k")+"derive: {k: trim(id)}", bySite, `["A"] 1 1`, `{"id":" 7","x":1}`)
	f(keyedBy("m"), bySite, `["A"] 1 1`, `{"m":7,"x":1}`)
	f(keyedBy("$key"), bySite, `["01"] 3 14`)
	f(keyedBy("$header.h"), bySite, `["A"] 3 14`)
	f(keyedBy("$topic"), bySite, `[null] 3 14`)
	f(keyedBy("$record.id")+"within: rows", bySite, `["A"] 2 3`, `{"id":7,"rows":[{"x":1},{"x":2}]}`)
	f("format: influx, lookup: {m: {file: 0.csv, key: {id: tags.id}}, t: {file: 1.csv, key: {site: m.site}, since: from}}, where: t.price > 0",
		bySite, `["A"] 1 2`, "cpu,id=7 x=2\ncpu,id=007 x=4")
	f("format: otlp, "+keyedBy("attributes.id"), "group_by: m.site, "+count, `["C"] 1 1`, `{"resourceMetrics":[{"scopeMetrics":[{"metrics":`+
		`[{"name":"x","gauge":{"dataPoints":[{"asDouble":1,"timeUnixNano":"1767225600000000000","attributes":[{"key":"id","value":{"intValue":"9007199254740993"}}]}]}}]}]}]}`)

	f(chained, "aggregates: {a: sum(x * m.factor), b: sum(x * t.price), c: count(m.site), d: count_distinct(m.site), e: sum(m.on)}", "3 4003 6 2 2 1")
	f(chained, "aggregates: {a: first(m.factor), b: first(number(m.factor)), c: 'max_by(m.site, m.factor)', d: first(m.factor) * 2}", `3 "1,5" 1.5 "01" 3`)
	f(chained, "aggregates: {a: 'sum(w[*] * m.factor)', b: 'sum(w[*] > m.factor)'}", "1 4.5 1", `{"id":7,"w":[1,2]}`)
	f(chained+"fields: [m.factor, x]", "operations: [sum, count_distinct]", "3 1001.5 2 14 3")
	f(chained+"fields: ['**']", "operations: [sum], aggregates: {a: max(m.factor)}", "1 2 1.5", `{"id":7,"x":2,"m":{"factor":9}}`)
	f(chained+"derive: {f: m.factor}", "operations: [sum], aggregates: {a: first(f)}", `3 1001.5 14 "1,5"`)
	f(chained+`derive: {d: 'm.site >= "A" && concat(m.site, "!") == "A!"'}, where: d`, "aggregates: {s: sum(x)}", "1 2")
	// The manual states this limit, and how to avoid it.
	f(chained+`where: 'x > m.factor && string(m.factor) == "1.5"'`, "aggregates: {s: sum(x)}", "1 2")
	f(chained+`derive: {d: string(m.factor)}, where: 'x > m.factor && d == "1,5"'`, "aggregates: {s: sum(x)}", "1 2")
	for _, where := range []string{
		`m.site == "A"`, "m.on", "x > m.factor", "x > limit", "x > (m.factor ?? 9)", "$time < m.until", "t.price != nil",
		`m.until > "2026-01-15"`, "epoch(m.until) > $time", "month(m.until) == 1", "m.serial - 9007199254740992 == 1",
		// A comparison of texts does not make the cell a number for the other functions of the expression.
		`m.site >= "A" && concat(m.site, "!") == "A!"`, `m.site >= "A" && hash(m.site) == hash("A")`,
		`m.until > "2026-01-15" && string(m.until) contains "2026"`, `number(m.factor) == 1.5 && len(trim(m.factor)) == 3`,
		`number(trim(m.factor)) == 1.5 && string(m.factor) == "1,5"`,
	} {
		f(chained+"derive: {limit: 'm.factor ?? 9'}, where: '"+where+"'", "aggregates: {s: sum(x)}", "1 2")
	}
	f(chained+"where: t.price > 0", "on_error: dead_letter, aggregates: {s: sum(x)}", "1 2", `{"id":7,"x":2}`, `{"id":"007","x":"broken"}`)
}

func TestLookupInOneOfSeveralSources(t *testing.T) {
	p := loadWithTables(t, "sources: [{topics: a, format: json, "+keyedBy("id")+"}, {topics: b, format: json, "+
		"lookup: {m: {file: 1.csv, key: id}}}, {topics: c, format: json}], sink: out, window: 1s, group_by: m.site, "+
		"aggregates: {s: sum(x * m.factor), c: count(m.site)}", meters, "id,site,factor|7,B,10")
	plan, err := planner.Compile(p, planner.Options{})
	if err != nil {
		t.Fatal(err)
	}
	got, _ := joined(t, plan, threeMeters[:1])
	if want := `[["A"] 1 3 1 ["B"] 1 20 1 [null] 1 NaN 0]`; fmt.Sprint(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLookupMistakes(t *testing.T) {
	f := func(source, rest, want string, tables ...string) {
		t.Helper()
		_, err := compileLookup(t, source, rest, tables...)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s, %s:\ngot  %v\nwant %s", source, rest, err, want)
		}
	}
	const unknown = "0.csv has no column sitte (did you mean site?)"
	f(chained, "group_by: m.sitte, "+count, unknown)
	f(chained, "aggregates: {a: count_distinct(m.sitte), b: mode(m.sitte)}", unknown)
	f(chained+"where: m.sitte > 1", count, unknown)
	f(chained+"derive: {unused: m.sitte}", count, unknown)
	f(chained+"fields: [m.sitte]", "operations: [sum]", unknown)
	f(strings.Replace(chained, "m.site", "m.sitte", 1), count, unknown)
	f(chained, `group_by: 'm.site ?? "other"', `+count, "define it under source.derive")
	f(chained, "aggregates: {a: 'sum(m.factor[*])'}", "has no column factor[*]")
	f(chained+"fields: ['m.*']", "operations: [sum]", "globs do not select")
	f(chained, "group_by: 'm.*', "+count, "m is a lookup table")
	f(chained+"map: {m.site: site}", count, "use a derived field")
	f(chained+"time: m.until", count, "event time cannot depend")
	f(chained+"derive: {at: ts + m.factor}, time: at", count, "event time cannot depend")
	f(chained+"unique: m.site", count, "deduplication cannot depend")
	f(keyedBy("m.site"), count, "(m needs m)")
	f(keyedBy("k")+"derive: {k: m.site}", count, "needs the derived field k")
	f(keyedBy("w[*]"), bySite, "several values")
	f(keyedBy("$nope"), bySite, "unknown metadata")

	const dated = "lookup: {m: {file: 0.csv, key: id, since: from}}"
	const sum = "aggregates: {a: sum(m.v)}"
	f(keyedBy("id"), sum, `the key "a" is on both line 2 and line 4, where column v has "1" and "3"`, "id,v|a,1|b,2|a,3")
	f(dated, sum, "the same from on both line 2 and line 3, where column v", "id,from,v|a,2026-01-01,1|a,2025-12-31T23:00:00Z,2")
	f(dated, count, `column from: "46023" is not a time`, "id,from|a,46023")
	f(keyedBy("id"), sum, `0.csv:3:1: pipelines.p.source.lookup.m: the spec uses column v as a number or a time, but "2 kW" is not`, "id,v|a,1|b,2 kW")
	f(keyedBy("id"), sum, `"01.05.2026" is not a number`, "id;v|a;1|b;01.05.2026")
	f(keyedBy("id"), sum, "0.csv:3:1", "id;v|a;01.05.2026|b;1")
	f(keyedBy("id"), sum, "(2 more mistakes not shown)", "id,v|a,x|b,x|c,x|d,x|e,x")
	f(keyedBy("id")+"where: x > m.v", count, `"high" is not a number`, "id,v|a,high")
	f(keyedBy("id")+"where: m.v", count, `"maybe" is not true or false`, "id,v|a,maybe")
}

func TestLookupWarnings(t *testing.T) {
	f := func(source, rest, want string) {
		t.Helper()
		plan, err := compileLookup(t, chained+source, rest)
		if err != nil {
			t.Fatal(err)
		}
		_, w := joined(t, plan, threeMeters)
		got := w.FinalSymptoms()
		if !strings.Contains(fmt.Sprint(got), want) || want == "" && got != nil {
			t.Errorf("%s, %s:\ngot  %v\nwant %s", source, rest, got, want)
		}
	}
	const one = `Lookup m found no row in 0.csv for 1 record, with the key "8".`
	f("", bySite, one)
	f("fields: [m.factor]", "operations: [sum]", one)
	f(`where: m.site == "A"`, count, one)
	f("", "aggregates: {a: sum(t.price)}", `for 2 records, with keys such as "01" (before its first from), null.`)
	f("where: m.on == nil", bySite, one)
	f("where: m.site != nil || x > 0", bySite, one)
	f("where: nil != m.site && (x > 0 || x < 0)", bySite, "")
	f("where: m.id == nil", count, "")
	f("", count, "")
	f("where: x < 8", bySite, "")
	f("where: m.site != nil", bySite, "")
	f(`where: m.site != nil && m.site != "B"`, bySite, "")
	f("", "aggregates: {a: 'sum(m.factor ?? 1)'}", "")
	f("", "aggregates: {a: 'sum(t.price ?? 1)'}", "")
}

func TestLookupIdentityAndSharing(t *testing.T) {
	f := func(source string, tables ...string) *planner.Plan {
		t.Helper()
		plan, err := compileLookup(t, source, "rollups: [1mo], aggregates: {a: sum(m.factor), b: sum(n.factor)}", tables...)
		if err != nil {
			t.Fatal(err)
		}
		return plan
	}
	plan := f("lookup: {m: {file: 0.csv, key: id}, n: {file: 0.csv, key: id}}")
	if plan.Sources[0].Lookups[0].Index != plan.Rollups[0].Sources[0].Lookups[1].Index {
		t.Error("the table was indexed twice")
	}
	meaning := plan.Shape(0).Inputs[0].Meaning
	if meaning != f("lookup: {m: {file: 1.csv, key: id}}", "", "factor,id|3,z").Shape(0).Inputs[0].Meaning {
		t.Error("another file with other rows has changed the identity of an accumulator")
	}
	if meaning == f(keyedBy("sn")).Shape(0).Inputs[0].Meaning || meaning == plan.Shape(0).Inputs[1].Meaning {
		t.Error("different lookups have the same identity")
	}
}
