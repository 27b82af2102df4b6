package table

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

func planWith(t *testing.T, settings string) *planner.Plan {
	t.Helper()
	text := "databases: {db: {postgres: {env: URL}}}\npipelines: {p: {" + settings + "}}"
	loaded, err := spec.LoadYAML("p.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	plan, err := planner.Compile(loaded.Pipelines[0], planner.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// resultColumns returns the columns of a layout that are not the export's own.
func resultColumns(l Layout) string {
	var all []string
	for _, c := range l.Columns() {
		if !IsOwn(c.Name) {
			all = append(all, c.Name+" "+c.Type)
		}
	}
	return strings.Join(all, ", ")
}

func TestRankHasAnIntegerColumn(t *testing.T) {
	const pipeline = "export: t, source: a, window: 1h, group_by: $topic, aggregates: {x: sum(x)}, top: {n: 1, by: x, rank: place}"
	for settings, want := range map[string]string{"": "place bigint", ", sink: {types: {place: string}}": "place text"} {
		if got := resultColumns(LayoutOf(planWith(t, pipeline+settings), nil)); !strings.HasSuffix(got, "x double precision, "+want) {
			t.Errorf("%s: got %s, want %s at the end", settings, got, want)
		}
	}
}

func TestTypesFollowFromTheSpec(t *testing.T) {
	check := func(settings, want string) {
		t.Helper()
		plan := planWith(t, "export: t, "+settings)
		if got := resultColumns(LayoutOf(plan, nil)); got != want {
			t.Errorf("%s:\n got %s\nwant %s", settings, got, want)
		}
	}
	const json = "source: {topics: a, format: json, fields: x}, window: 1h, "
	check(json+"group_by: [shop, $partition, tags.*], operations: [count, mean]",
		"shop text, partition bigint, tags jsonb, count bigint, count_x bigint, mean_x double precision")
	check(json+`aggregates: {a: "count()", b: "(count_if(x > 1))", c: "count() / 2", d: "approx_count_distinct(y)"}`,
		"count bigint, a bigint, b bigint, c double precision, d bigint")
	check(json+`aggregates: {latest: "last(y)", doubled: "last(x) * 2", word: 'max(x) > 1 ? "a" : "b"'}`,
		"count bigint, latest text, doubled double precision, word text")
	check(json+`group_by: shop, aggregates: {latest: "last(y)", high: "max(x) > 1"}, `+
		`sink: {timestamps: true, types: {shop: long, latest: double, high: boolean}}`,
		"shop bigint, count bigint, latest double precision, high boolean")
	check(json+`aggregates: {a: "collect_list(y, 3)", b: "collect_set(x * 2, 3)", c: "collect_set(x, 3)"}, sink: {types: {c: long}}`,
		"count bigint, a text[], b double precision[], c bigint[]")
	check("source: {topics: a, format: json, fields: x}, window: {session: 1m}, operations: sum", "count bigint, sum_x double precision")
}

func TestTypesOfGroupsFollowFromSchemas(t *testing.T) {
	plan := planWith(t, "export: t, source: a, window: 1h, operations: sum")
	output := &stream.Output{Group: []stream.GroupField{
		{Name: "long", Types: []stream.KeyType{stream.KeyInteger}},
		{Name: "double", Types: []stream.KeyType{stream.KeyNumber}},
		{Name: "flag", Types: []stream.KeyType{stream.KeyBoolean}},
		{Name: "mixed", Types: []stream.KeyType{stream.KeyInteger, stream.KeyText}},
		{Name: "unknown"},
	}}
	const want = "long bigint, double double precision, flag boolean, mixed text, unknown text, count bigint"
	if got := resultColumns(LayoutOf(plan, output)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestColumnsOfLaterFields(t *testing.T) {
	layout := LayoutOf(planWith(t, "export: t, source: {topics: a, format: json}, window: 1h, operations: [count, count_distinct, max]"), nil)
	for field, want := range map[string]string{
		"max_x": "double precision true", "count_x": "bigint true", "count_distinct_x": "bigint true", "removed": "text false",
	} {
		c, isKnown := layout.ColumnOf(field)
		if got := fmt.Sprint(c.Type, " ", isKnown); got != want {
			t.Errorf("%s: got %s, want %s", field, got, want)
		}
	}
}

func TestArraysHaveArrayColumns(t *testing.T) {
	plan := planWith(t, `export: t, source: {topics: a, format: json, fields: [x, "x[:]", "x[*]"]}, window: 1h, operations: [count, max]`)
	const want = "count bigint, count_x bigint, max_x double precision, count_x_each double precision[], " +
		"max_x_each double precision[], count_x_all bigint, max_x_all double precision"
	if got := resultColumns(LayoutOf(plan, nil)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestValueDecidesWhetherALaterFieldIsAnArray(t *testing.T) {
	check := func(fields, field, value, wantType string, wantKnown bool) {
		t.Helper()
		plan := planWith(t, "export: t, source: {topics: a, format: json, fields: "+fields+"}, window: 1h, operations: [count, max]")
		var text []byte
		if value != "null" {
			text = []byte(value)
		}
		if c, isKnown := ColumnFor(LayoutOf(plan, nil), field, text); c.Type != wantType || isKnown != wantKnown {
			t.Errorf("%s: %s of %s has the type %q and %v, want %q and %v", fields, value, field, c.Type, isKnown, wantType, wantKnown)
		}
	}
	const all = `["*", "*[:]", "listed[:]", cost_each]`
	check(all, "max_price_each", "[null]", Doubles, true)
	check(all, "count_price_each", "[0,1]", Doubles, true)
	check(all, "max_price_each", "1.5", Double, true)
	check(all, "count_price_each", "0", Bigint, true)
	check(all, "max_price_each", "null", "", true)
	check(all, "max_price", "null", Double, true)
	check(all, "max_listed_each", "null", Doubles, true)
	check(all, "max_cost_each", "null", Double, true)
	check(all, "removed_each", "[1]", Text, false)

	// A newer version of the spec may have written these results.
	check(`"*"`, "max_price_each", "[1]", Doubles, false)
	check(`"*"`, "max_price_each", "null", Double, false)
	check(`"*"`, "max_price_each", "1", Double, true)
}

// Tables have columns of these names, so the way in which they are shortened must not change.
func TestLongNamesStayApart(t *testing.T) {
	longest := strings.Repeat("a", 63)
	for field, want := range map[string]string{
		longest:       longest,
		"xmin":        "xmin_eafb2f50",
		longest + "1": longest[:54] + "_7359adfa",
		longest + "2": longest[:54] + "_4d59f248",
	} {
		if got := ColumnName(field); got != want {
			t.Errorf("%s: got %s, want %s", field, got, want)
		}
	}
}

func TestTargets(t *testing.T) {
	plan := planWith(t, `source: "a*", window: 1.5s, rollups: 3h, updates: 1s, operations: sum, export: "Bills.{topic}_{size}"`)
	var got []string
	for _, target := range Targets(plan, "a.b", nil) {
		got = append(got, target.Name.SQL(), target.Sink, target.Updates)
	}
	const want = `"Bills"."a.b_1.5s" a.b-aggregated a.b-aggregated-updates "Bills"."a.b_3h" a.b-aggregated-3h a.b-aggregated-3h-updates`
	if strings.Join(got, " ") != want {
		t.Errorf("got %s", got)
	}
}

func TestNamesStayText(t *testing.T) {
	name := Name{Table: `it's\`}
	got := AddColumns(name, []Column{{`x"; DROP TABLE t; --`, Text}}) + " " + strings.Join(Create(name, nil)[1:], " ")
	const want = `ALTER TABLE "it's\" ADD COLUMN IF NOT EXISTS "x""; DROP TABLE t; --" text; ` +
		`CREATE INDEX ON "it's\" ("window_start"); ` +
		`DELETE FROM "aggrun_offsets" WHERE table_name = E'it''s\\' /* so that it is loaded from the start */;`
	if got != want {
		t.Errorf("got %s", got)
	}
}

func TestTargetOfSink(t *testing.T) {
	plan := planWith(t, `source: "a*", window: 1h, rollups: 3h, updates: 1s, operations: sum, sink: "out-{topic}", export: "{topic}_{size}"`)
	for sink, want := range map[string]string{"out-a1": "a1_1h", "out-a1-3h": "a1_3h", "out-a1-updates": "", "other": ""} {
		if target, _ := TargetOfSink(plan, sink); target.Name.Table != want {
			t.Errorf("%s: got %q, want %q", sink, target.Name.Table, want)
		}
	}
}
