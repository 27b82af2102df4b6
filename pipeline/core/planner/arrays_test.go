package planner_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

func arrayOf(items string) string { return `{"type":"array","items":` + items + `}` }

func wideSchema(t *testing.T) known {
	t.Helper()
	return schemaOf(t, "n:int", "on:boolean", "wave:"+floats, `accel:["null",`+arrayOf(`["null","long"]`)+`]`, "flags:"+arrayOf(`"boolean"`),
		"tags:"+arrayOf(`"string"`), "times:"+arrayOf(stamp), "grid:"+arrayOf(floats), "az:"+record("Az", "force:"+floats, "ok:boolean"))
}

func TestWhichArraysAreTaken(t *testing.T) {
	for _, c := range []struct {
		fields, exclude string
		booleans        bool
		want            string
	}{
		{fields: "", want: "n"},
		{fields: "", booleans: true, want: "n on"},
		{fields: "*[:]", want: "wave_each accel_each"},
		{fields: "* *[:]", booleans: true, want: "n on wave_each accel_each flags_each"},
		{fields: "** **[:]", booleans: true, want: "n on az_ok wave_each accel_each flags_each az_force_each"},
		{fields: "az.*[*]", want: "az_force_all"},
		{fields: "*[:] acc*[*]", want: "wave_each accel_all"},
		{fields: "*[:] accel[*]", want: "wave_each accel_all"},
		{fields: "*[*] **[:]", want: "wave_all accel_all az_force_each"},
		{fields: "*[*] wave[:]", want: "wave_all accel_all wave_each"},
		{fields: "wave[:] *[:] wave[0:2]", want: "wave_0 wave_1 wave_each accel_each"},
		{fields: "flags[:] times[*] nosuch[:]", want: "flags_each times_all"},
		{fields: "grid[0:2][:] g*[2][*]", want: "grid_0_each grid_1_each grid_2_all"},
		{fields: "**[:]", exclude: "wave az", want: "accel_each"},
		{fields: "*[:] wave[*]", exclude: "wave[*] acc*", want: ""},
		{fields: "*[:]", exclude: "wave[3]", want: "wave_each accel_each"},
	} {
		got := means(t, wideSchema(t), func(s *spec.Source) {
			s.Fields = strings.Fields(c.fields)
			s.ExcludeFields = strings.Fields(c.exclude)
			s.Booleans = c.booleans
		})
		if got = strings.ReplaceAll(got, "mean_", ""); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// A glob passes over an array whose results would have the names of another field's, until map renames one of the two.
func TestNamesOfArrays(t *testing.T) {
	s := schemaOf(t, "wave_each:double", "wave:"+floats)
	for want, renames := range map[string]map[string]string{
		"mean_wave_each":             nil,
		"mean_wave_each mean_w_each": {"wave": "w"},
		"mean_own mean_wave_each":    {"wave_each": "own"},
	} {
		got := means(t, s, func(s *spec.Source) {
			s.Fields = []string{"*", "*[:]"}
			s.Map = renames
		})
		if got != want {
			t.Errorf("with the map %v: got %s, want %s", renames, got, want)
		}
	}
}

func TestExcludedElements(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {window: 1s, operations: mean,
  source: {topics: t, fields: ["**[:]", "accel[*]"], exclude_fields: ["wave[7]", "wave[1:3]", "*[2]", "az.force[0]", "n"]}}}`)
	fields, err := plan.Take(0, wideSchema(t))
	layout := plan.NewLayout(0)
	if err != nil || layout.Remember(fields) != nil || len(layout.Columns) != 3 {
		t.Fatalf("got the columns %v and %v", layout.Columns, err)
	}
	want := map[string][]int{"wave[*]": {1, 2, 7}, "accel[*]": {2}, "az.force[*]": {0}}
	for _, c := range layout.Columns {
		if !slices.Equal(c.Array.Excluded, want[c.Path]) || c.Optional == (c.Path == "accel[*]") {
			t.Errorf("%s excludes %v, want %v; Optional is %t", c.Path, c.Array.Excluded, want[c.Path], c.Optional)
		}
	}
}

func TestWhatCannotUseArrays(t *testing.T) {
	f := func(fields string, change func(*spec.Pipeline), want string) {
		t.Helper()
		_, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) {
			p.Sources[0].Fields = strings.Fields(fields)
			p.GroupBy = []string{"site"}
			change(p)
		}), planner.Options{})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", fields, err, want)
		}
	}
	operation := func(name string) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) { p.Operations = []string{"mean", name} }
	}
	f("wave[:]", operation("increase"), "wave[:] selects whole arrays, but increase follows a single counter or gauge, so it needs a range. Write `fields: ['wave[0:8]']`")
	f("*[*]", operation("delta"), "`fields: ['*[0:8]']`")
	having := func(text string) func(*spec.Pipeline) { return func(p *spec.Pipeline) { p.Having = text } }
	const isArray = "belongs to a result of [:], which is an array and cannot be used in "
	f("wave[:]", having("mean_wave_each > 1"), isArray+"having")
	f("* *[:]", having("mean_wave_each[3] > 1"), isArray+"having")
	f("*[:]", func(p *spec.Pipeline) { p.Top = &spec.Top{N: 1, By: "mean_wave_each"} }, isArray+"top.by")
	f("wave[*]", having("mean_wave_all > 1"), "")
	f("*[:] wave[*]", having("mean_wave_all > 1"), "")
	f("wave[*]", having("mean_wave > 1"), "the results have no value named mean_wave")
	types := func(name string) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) { p.Sink.Types = map[string]spec.ValueType{name: spec.TypeLong} }
	}
	f("* *[:]", types("mean_wave_each"), "a result of [:] is always an array of doubles")
	f("w*[*]", types("mean_wave_all"), "")
	f("d[:]", func(p *spec.Pipeline) { p.Sources[0].Derive = []spec.Named{{Name: "d", Text: "x + 1"}} }, "the derived field d is a single value")
	f("* *[:]", func(p *spec.Pipeline) { p.Sources[0].ExcludeFields = []string{"debug*[:]"} }, "Write `exclude_fields: ['debug*']` in the source to exclude the array")
	f("wave[:] wave_each", func(p *spec.Pipeline) { p.Sources[0].Topics = []string{"t"} }, "the results of wave_each and wave[:] would have the same names")
}

// A stored layout brings back the arrays that the reading version of the spec still takes, and no others.
func TestStoredLayoutsKeepArrays(t *testing.T) {
	planOf := func(fields string) *planner.Plan {
		return testkit.Compiled(t, func(p *spec.Pipeline) { p.Sources[0].Fields = strings.Fields(fields) })
	}
	const written = "*[*] **[:] n"
	fields, _ := planOf(written).Take(0, wideSchema(t))
	old := planOf(written).NewLayout(0)
	if err := old.Remember(fields); err != nil {
		t.Fatal(err)
	}
	for selection, want := range map[string]string{
		written:        "n wave[*] accel[*] az.force[:]",
		"n wave[*]":    "n wave[*]",
		"n az.*[:]":    "n az.force[:]",
		"n accel[:] *": "n",
	} {
		layout := planOf(selection).NewLayout(0)
		_, err := layout.Restore(old.Stored())
		var paths []string
		for _, f := range layout.Fields {
			paths = append(paths, f.Path)
			if _, elements := stream.CutElements(f.Path); f.Elements != elements {
				t.Errorf("%s has the Elements %d", f.Path, f.Elements)
			}
		}
		if got := strings.Join(paths, " "); err != nil || got != want {
			t.Errorf("%s: got %s and %v, want %s", selection, got, err, want)
		}
	}
}

// In line protocol, the elements of an array have names of their own, which another field must not have.
func TestNamesOfElementsInLineProtocol(t *testing.T) {
	for format, clashes := range map[spec.Format]bool{spec.FormatInflux: true, spec.FormatJSON: false} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Sources[0].Fields = []string{"*", "*[:]"}
			p.Sink.Format = format
		})
		fields, _ := plan.Take(0, schemaOf(t, "wave_each_0:double", "wave_each_x:double", "wave:"+floats))
		layout := plan.NewLayout(0)
		if err := layout.Remember(fields); err != nil {
			t.Fatal(err)
		}
		_, err := plan.Output([]*planner.Layout{layout})
		if (err != nil) != clashes || clashes && !strings.Contains(err.Error(), "would both be written as mean_wave_each_0") {
			t.Errorf("%s: got %v", format, err)
		}
	}
}
