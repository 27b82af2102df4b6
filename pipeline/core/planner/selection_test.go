package planner_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// known is a writer schema as the start of a run knows it.
type known struct{ *format.Schema }

func (k known) Describe(path string, form stream.Form) (typ string, fits, ok bool) {
	info, ok, err := k.Field(path)
	if err != nil {
		return err.Error(), false, true
	}
	return info.Type, info.Forms.Has(form), ok
}

func (k known) Known() (paths []string) {
	for _, f := range k.Fields() {
		paths = append(paths, f.Path)
	}
	return paths
}

// schemaOf makes a schema of fields: the name, a colon, and the type.
func schemaOf(t *testing.T, fields ...string) known {
	t.Helper()
	s, err := avro.ParseSchema(`{"type":"record","name":"R","fields":[` + fieldsOf(fields) + `]}`)
	if err != nil {
		t.Fatal(err)
	}
	return known{s}
}

func fieldsOf(fields []string) string {
	var all []string
	for _, f := range fields {
		name, typ, _ := strings.Cut(f, ":")
		if !strings.HasPrefix(typ, "{") && !strings.HasPrefix(typ, "[") {
			typ = `"` + typ + `"`
		}
		all = append(all, `{"name":"`+name+`","type":`+typ+`}`)
	}
	return strings.Join(all, ",")
}

// record is the type of a record of its own name.
func record(name string, fields ...string) string {
	return `{"type":"record","name":"` + name + `","fields":[` + fieldsOf(fields) + `]}`
}

const (
	floats  = `{"type":"array","items":"float"}`
	decimal = `{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`
	stamp   = `{"type":"long","logicalType":"timestamp-millis"}`
)

// means are the results that a source has of a schema.
func means(t *testing.T, s planner.Numbers, change func(*spec.Source)) string {
	t.Helper()
	p := testkit.Compiled(t, func(p *spec.Pipeline) { change(&p.Sources[0]) })
	l := p.NewLayout(0)
	fields, err := p.Take(0, s)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range fields {
		if err := l.Add(f); err != nil {
			t.Fatal(err)
		}
	}
	var names []string
	for _, f := range l.Fields {
		names = append(names, stream.OutputName("mean", f.Name))
	}
	return strings.Join(names, " ")
}

// Globs reach numbers in records and take them; a star is one level, two stars are any number.
func TestGlobsReachRecords(t *testing.T) {
	s := schemaOf(t, "n:int", "az:"+record("Az", "angle:double", "torque:double", "name:string", "in:"+record("In", "angle:double", "deep:"+record("Deep", "x:int"))),
		"el:[\"null\",\"Az\"]", "wave:"+floats, "w2:"+floats)
	for fields, want := range map[string]string{
		"az.* n":           "mean_n mean_az_angle mean_az_torque",
		"*":                "mean_n",
		"*.angle":          "mean_az_angle mean_el_angle",
		"az.in.*":          "mean_az_in_angle",
		"az.**":            "mean_az_angle mean_az_torque mean_az_in_angle mean_az_in_deep_x",
		"**.x":             "mean_az_in_deep_x mean_el_in_deep_x",
		"** ":              "mean_n mean_az_angle mean_az_torque mean_az_in_angle mean_az_in_deep_x mean_el_angle mean_el_torque mean_el_in_angle mean_el_in_deep_x",
		"az.* az.angle":    "mean_az_angle mean_az_torque",
		"wave[0:2]":        "mean_wave_0 mean_wave_1",
		"wave[:2] wave[1]": "mean_wave_0 mean_wave_1",
		"w*[1:3]":          "mean_wave_1 mean_w2_1 mean_wave_2 mean_w2_2",
	} {
		if got := means(t, s, func(src *spec.Source) { src.Fields = strings.Fields(fields) }); got != want {
			t.Errorf("%s: got %s\nwant %s", fields, got, want)
		}
	}
	for exclude, want := range map[string]string{
		"az":          "mean_n mean_el_angle mean_el_torque",
		"el.* az.t*":  "mean_n mean_az_angle",
		"*.torque":    "mean_n mean_az_angle mean_el_angle",
		"n az.angle":  "mean_az_torque mean_el_angle mean_el_torque",
		"wave[0:100]": "mean_n mean_az_angle mean_az_torque mean_el_angle mean_el_torque",
	} {
		got := means(t, s, func(src *spec.Source) {
			src.Fields, src.ExcludeFields = []string{"n", "*.*"}, strings.Fields(exclude)
		})
		if got != want {
			t.Errorf("without %s: got %s\nwant %s", exclude, got, want)
		}
	}
	got := means(t, s, func(src *spec.Source) {
		src.Fields, src.Time, src.Map = []string{"az.*"}, &spec.TimeField{Field: "az.angle", Unit: "s"}, map[string]string{"az.torque": "force"}
	})
	if got != "mean_force" {
		t.Errorf("with event time and a new name: %s", got)
	}
}

// An aggregate may have the name that a result of a glob would have. It did so before globs
// reached records, so the glob does not take the field.
func TestGlobsYieldToAggregates(t *testing.T) {
	p := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Sources[0].Fields = []string{"az.*"}
		p.Aggregates = []spec.Named{{Name: "mean_az_angle", Text: "mean(az.angle)"}}
	})
	fields, err := p.Take(0, schemaOf(t, "az:"+record("Az", "angle:double", "torque:double")))
	if err != nil || len(fields) != 1 || fields[0].Path != "az.torque" {
		t.Errorf("got %v, %v", fields, err)
	}
}

// So does a field with a name of the window, if only a glob takes it.
func TestNamesOfTheWindowYieldToAggregates(t *testing.T) {
	for fields, want := range map[string]string{"c*": "cold", "c* count": "count cold"} {
		p := testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Sources[0].Fields = strings.Fields(fields)
			p.Aggregates = []spec.Named{{Name: "mean_count", Text: "mean(count)"}}
		})
		if got := strings.Join(p.Selection(0, schemaOf(t, "count:int", "cold:int")).Taken, " "); got != want {
			t.Errorf("%s takes %s, want %s", fields, got, want)
		}
		if number, _ := p.Opens(0, "count", false); number {
			t.Errorf("%s: count joins with a record of plain JSON", fields)
		}
	}
}

// A glob takes no field in a record whose results have the names of another field's.
func TestGlobsYieldToOtherFields(t *testing.T) {
	s := schemaOf(t, "az:"+record("Az", "x:int", "y:int"), "az_x:int", "a:"+record("A", "b_c:int"), "a_b:"+record("B", "c:int"))
	for fields, want := range map[string]string{
		"**":       "mean_az_x mean_az_y mean_a_b_c",
		"* *.*":    "mean_az_x mean_az_y mean_a_b_c",
		"a_b.c **": "mean_az_x mean_a_b_c mean_az_y",
		"az.*":     "mean_az_x mean_az_y",
	} {
		if got := means(t, s, func(src *spec.Source) { src.Fields = strings.Fields(fields) }); got != want {
			t.Errorf("%s: got %s, want %s", fields, got, want)
		}
	}
	got := means(t, s, func(src *spec.Source) {
		src.Fields, src.Derive = []string{"az.*"}, []spec.Named{{Name: "az_y", Text: "az.y + 1"}}
	})
	if got != "mean_az_y mean_az_x" {
		t.Errorf("beside a derived field: got %s", got)
	}
}

// A key of plain JSON may have a slash. Globs take it as any other character.
func TestGlobsTakeSlashes(t *testing.T) {
	for fields, want := range map[string]bool{"": true, "*": true, "km*": true, "km?h": true, "*/h": true, "k[m]/[a-h]": true, "m*": false, "*/s": false} {
		p := testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Sources[0].Format, p.Sources[0].Fields = spec.FormatJSON, strings.Fields(fields)
		})
		if number, _ := p.Opens(0, "km/h", false); number != want {
			t.Errorf("%q takes km/h: %t", fields, number)
		}
		if fields == "" {
			continue
		}
		p = testkit.Compiled(t, func(p *spec.Pipeline) { p.Sources[0].Fields = []string{"speed." + fields} })
		if number, _ := p.Opens(0, "speed.km/h", true); number != want {
			t.Errorf("speed.%s takes speed.km/h: %t", fields, number)
		}
	}
}

// In exclude_fields, [*] stands for every element.
func TestEveryElementIsExcluded(t *testing.T) {
	s := schemaOf(t, "n:int", "wave:"+floats, "legs:"+`{"type":"array","items":`+record("Leg", "load:int", "at:int")+`}`)
	for exclude, want := range map[string]string{
		"wave[*]":      "mean_n mean_legs_0_load mean_legs_0_at",
		"legs[*]":      "mean_n mean_wave_0",
		"legs[*].load": "mean_n mean_wave_0 mean_legs_0_at",
		"n[*].x":       "mean_n mean_wave_0 mean_legs_0_load mean_legs_0_at",
	} {
		got := means(t, s, func(src *spec.Source) {
			src.Fields, src.ExcludeFields = []string{"n", "w*[0]", "legs[0].*"}, []string{exclude}
		})
		if got != want {
			t.Errorf("without %s: got %s, want %s", exclude, got, want)
		}
	}
}

// A source may have fields with the names that results have. They are taken when the spec selects
// them, and not by default.
func TestFieldsNamedLikeTheWindow(t *testing.T) {
	s := schemaOf(t, "time:double", "window_size:int", "count:long", "cold:int")
	for fields, want := range map[string]string{
		"": "mean_cold", "*": "mean_cold", "**": "mean_cold",
		"c*": "mean_count mean_cold", "count time": "mean_time mean_count", "* count": "mean_count mean_cold", "?????": "mean_count",
		"*_*": "mean_window_size",
	} {
		if got := means(t, s, func(src *spec.Source) { src.Fields = strings.Fields(fields) }); got != want {
			t.Errorf("%q: got %s, want %s", fields, got, want)
		}
	}
}

// checked is the mistake that the start of a run finds in a list of fields.
func checked(t *testing.T, s known, fields ...string) string {
	t.Helper()
	p, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) { p.Sources[0].Fields = fields }), planner.Options{})
	if err == nil {
		err = p.CheckFields(func(int) []planner.Schema { return []planner.Schema{s} })
	}
	if err == nil {
		return ""
	}
	return strings.ReplaceAll(err.Error(), "pipelines.telemetry.source.", "")
}

// A selection that takes nothing is a mistake, with its place and what to write instead.
func TestSelectionsThatTakeNothing(t *testing.T) {
	s := schemaOf(t, "value0:double", "temperatureItem:"+floats, "price:"+decimal, "name:string", "on:boolean",
		"az:"+record("Az", "angle:double", "at:"+stamp), "legs:"+`{"type":"array","items":`+record("Leg", "load:int")+`}`)
	for fields, want := range map[string]string{
		"value* *":         "",
		"* **":             "",
		"az.*":             "",
		"nosuch*":          "fields[0]: no source topic has a number at nosuch*",
		"value0 valu*":     "",
		"vaule0*":          "fields[0]: no source topic has a number at vaule0* (did you mean value0?)",
		"name*":            "fields[0]: no source topic has a number at name*",
		"value0 *.*.*":     "", // TestNamesWithoutEffect
		"az.nix*":          "fields[0]: no source topic has a number at az.nix*; write `az.*` instead",
		"temperatureItem*": "fields[0]: temperatureItem* selects no field, because globs select only plain numeric fields; write `\"temperatureItem[:]\"` instead. " + planner.WhenAll,
		"a?":               "fields[0]: a? selects no field, because globs select only plain numeric fields; write `az.*` instead",
		"pr*":              "fields[0]: pr* selects no field, because globs select only plain numeric fields; write `price` instead",
		"leg*":             "fields[0]: leg* selects no field, because globs select only plain numeric fields; write `\"legs[0:8].*\"` instead (adjust the range to the length of the array)",
		"temperatureItem":  "fields[0]: field temperatureItem is array of float, not a number; write `\"temperatureItem[:]\"` instead. " + planner.WhenAll,
		"az":               "fields[0]: field az is record Az, not a number; write `az.*` instead",
		"angle":            "fields[0]: no source topic has a field angle (did you mean az.angle?)",
		"angel* angle*":    "fields[0]: no source topic has a number at angel*\nfields[1]: no source topic has a number at angle* (did you mean az.angle?)",

		"legs[*].load":            "fields[0]: [*] can come only at the end of an item. To aggregate all elements together, use `mean(legs[*].load)` under aggregates. Write `fields: ['legs[0:8].load']` in the source to select the first eight elements",
		"legs[:].load":            "fields[0]: [:] can come only once, at the end of an item. Write `fields: ['legs[0:8].load']` in the source to select the first eight elements",
		"grid[*][*]":              "fields[0]: [*] can come only once, at the end of an item. Write `fields: ['grid[0:8][*]']` in the source to select the first eight elements",
		"[:]":                     "fields[0]: [:] needs a name or a glob before it. Write `fields: ['*[:]']` in the source to select all arrays",
		"name[:]":                 "fields[0]: name[:] needs an array of numbers, but field name is string",
		"na*[:]":                  "fields[0]: no source topic has an array of numbers at na*",
		"temperatureItem[2:]":     "fields[0]: found [2:], but a range needs a numeric end, as in [0:8], because schemas do not give the length of an array. Write `fields: ['temperatureItem[:]']` in the source to select all elements",
		"temperatureItem[0:N]":    "fields[0]: found [0:N], but a range needs a numeric end, as in [0:8], because schemas do not give the length of an array. Write `fields: ['temperatureItem[:]']` in the source to select all elements",
		"temperatureItem[0..3]":   "fields[0]: found the range [0..3], which is not valid syntax. Write `fields: ['temperatureItem[0:4]']` in the source to select elements 0 to 3 (the end is exclusive)",
		"temperatureItem[0-3]":    "fields[0]: temperatureItem[0-3] selects no field, because brackets such as [a-z] match one character of a name; write `\"temperatureItem[0:4]\"` instead",
		"temperatureItem[3:3]":    "fields[0]: temperatureItem[3:3] selects no elements, because the end of a range is exclusive. Write `fields: ['temperatureItem[3:4]']` in the source to select element 3",
		"temperatureItem[0:1001]": "fields[0]: temperatureItem[0:1001] selects more than 1000 elements, which is the limit for ranges. Write `fields: ['temperatureItem[:]']` in the source to select all elements",
		"name[0:4]":               "fields[0]: field name[0]: name is of type string, not an array",
		"temperatureItem.*":       "fields[0]: no source topic has a number at temperatureItem.*; write `\"temperatureItem[:]\"` instead. " + planner.WhenAll,
		"legs.load":               "fields[0]: field legs.load: legs is of type array of record Leg, not a record; write `\"legs[0:8].*\"` instead (adjust the range to the length of the array)",
		"legs[0]":                 "fields[0]: field legs[0] is record Leg, not a number; write `\"legs[0].*\"` instead",
		"legs[0:2]":               "fields[0]: field legs[0] is record Leg, not a number; write `\"legs[0].*\"` instead",
	} {
		if got := checked(t, s, strings.Fields(fields)...); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", fields, got, want)
		}
	}
}

// Names in map and exclude_fields that no topic has are found too. They do not stop a pipeline.
func TestNamesWithoutEffect(t *testing.T) {
	s := schemaOf(t, "value0:double", "name:string", "wave:"+floats)
	p := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Sources[0].Map = map[string]string{"name": "site", "vaule0": "x"}
		p.Sources[0].ExcludeFields = []string{"wave[0:2]", "nosuch*", "valu1", "wave[*].x", "wavy[*]"}
		p.Sources[0].Fields = []string{"value0", "az.nix*"}
	})
	schemas := func(int) []planner.Schema { return []planner.Schema{s} }
	err := p.CheckNames(schemas)
	want := "pipelines.telemetry.source.exclude_fields[2]: no source topic has a field valu1\n" +
		"pipelines.telemetry.source.exclude_fields[4]: no source topic has a field wavy\n" +
		"pipelines.telemetry.source.fields[1]: no source topic has a number at az.nix*\n" +
		"pipelines.telemetry.source.map.vaule0: no source topic has a field vaule0 (did you mean value0?)"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if err := p.CheckFields(schemas); err != nil {
		t.Error(err)
	}
}

// A derived field has operations, whether fields lists it or not. So the list may name it, to take
// no other field.
func TestDerivedFieldsAreListed(t *testing.T) {
	s := schemaOf(t, "x:double", "y:double")
	for _, fields := range []string{"norm", "no*", "none*"} {
		change := func(src *spec.Source) {
			src.Fields, src.Derive = []string{fields}, []spec.Named{{Name: "norm", Text: "hypot(x, y)"}}
		}
		if got := means(t, s, change); got != "mean_norm" {
			t.Errorf("%s takes %s", fields, got)
		}
		p := testkit.Compiled(t, func(p *spec.Pipeline) { change(&p.Sources[0]) })
		if err := p.CheckFields(func(int) []planner.Schema { return []planner.Schema{s} }); err != nil {
			t.Error(err)
		}
	}
}

// The numbers that a source does not take are named, with what to write in fields.
func TestNumbersLeftOut(t *testing.T) {
	flat := schemaOf(t, "time:double", "value0:double", "value1:int", "name:string")
	nested := schemaOf(t, "header:"+record("Header", "at:"+stamp, "seq:long"), "az:"+record("Az", "angle:double", "in:"+record("In", "wave:"+floats)),
		"price:"+decimal, "legs:"+`{"type":"array","items":`+record("Leg", "load:int")+`}`, "name:string", "next:[\"null\",\"R\"]")
	for _, c := range []struct {
		fields      string
		schemas     []planner.Numbers
		taken, left string
	}{
		{"", []planner.Numbers{flat}, "value0 value1", "time"},
		{"", []planner.Numbers{nested}, "", "header.* az.* az.in.wave[0:8] price legs[0:8].load"},
		{"", []planner.Numbers{flat, nested, flat}, "value0 value1", "time header.* az.* az.in.wave[0:8] price legs[0:8].load"},
		{"az.in.wave[0:1] az.in.*", []planner.Numbers{nested}, "az.in.wave[0]", ""},
		{"value*", []planner.Numbers{flat, nested}, "value0 value1", ""},
		{"value* az.* legs[0:1].load price", []planner.Numbers{flat, nested}, "value0 value1 az.angle legs[0].load price", "az.in.wave[0:8]"},
	} {
		p := testkit.Compiled(t, func(p *spec.Pipeline) { p.Sources[0].Fields = strings.Fields(c.fields) })
		got := p.Selection(0, c.schemas...)
		if !slices.Equal(got.Taken, strings.Fields(c.taken)) || !slices.Equal(got.Left, strings.Fields(c.left)) {
			t.Errorf("%q: takes %v and leaves %v\nwant %s and %s", c.fields, got.Taken, got.Left, c.taken, c.left)
		}
	}
}

// A start compares the fields of all topics. Its work follows their number: it is not each field with
// each other one.
func TestSelectionOfManyTopics(t *testing.T) {
	topics := testsize.Rounds(150, 1000)
	var schemas []planner.Numbers
	for i := range topics {
		var fields []string
		for j := range 20 {
			fields = append(fields, fmt.Sprintf("f%d_%d:int", i, j))
		}
		schemas = append(schemas, schemaOf(t, append(fields, fmt.Sprintf("r%d:%s", i, record("In", "x:int")))...))
	}
	p := testkit.Compiled(t, func(*spec.Pipeline) {})
	work := func(of []planner.Numbers) float64 {
		return testing.AllocsPerRun(1, func() {
			if got := p.Selection(0, of...); len(got.Taken) != 20*len(of) || len(got.Left) != len(of) {
				t.Errorf("takes %d fields and leaves %d", len(got.Taken), len(got.Left))
			}
		})
	}
	if few, all := work(schemas[:topics/10]), work(schemas); all > 15*few {
		t.Errorf("%v allocations for %d topics, and %v for a tenth of them", all, topics, few)
	}
}

// A name of the spec finds a field that has it as an alias in the writer's own schema, unless the
// spec has the field's own name too. Other fields stay as they are.
func TestRenamedFields(t *testing.T) {
	parse := func(text string) *format.Schema {
		s, err := avro.ParseSchema(`{"type":"record","name":"R","fields":[{"name":"id","type":"int"},` + text + `]}`)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	before := parse(`{"name":"temp","type":"double"},{"name":"az","type":{"type":"record","name":"Az","fields":[{"name":"x","type":"int"}]}}`)
	after := parse(`{"name":"temperature","type":"double","aliases":["temp"]},
		{"name":"azimuth","aliases":["az"],"type":{"type":"record","name":"Az","fields":[{"name":"x","type":"int"}]}}`)
	for _, c := range []struct {
		change        func(*spec.Source)
		before, after string
	}{
		{func(*spec.Source) {}, "mean_id mean_temp", "mean_id mean_temperature"},
		{func(s *spec.Source) { s.Fields = []string{"temp"} }, "mean_temp", "mean_temp"},
		{func(s *spec.Source) { s.Fields = []string{"temperature"} }, "", "mean_temperature"},
		{func(s *spec.Source) { s.Fields = []string{"temp", "temperature"} }, "mean_temp", "mean_temperature"},
		{func(s *spec.Source) { s.Fields = []string{"az.*"} }, "mean_az_x", "mean_az_x"},
		{func(s *spec.Source) { s.Fields = []string{"az.*", "azimuth.*"} }, "mean_az_x", "mean_azimuth_x"},
		{func(s *spec.Source) { s.ExcludeFields = []string{"temp"} }, "mean_id", "mean_id mean_temperature"},
		{func(s *spec.Source) { s.Where = "temp > 0" }, "mean_id mean_temp", "mean_id mean_temperature mean_temp"},
		{func(s *spec.Source) { s.Where = "(temp ?? temperature) > 0" }, "mean_id mean_temp", "mean_id mean_temperature"},
		{func(s *spec.Source) { s.Map = map[string]string{"temp": "t"} }, "mean_id mean_t", "mean_id mean_temperature mean_t"},
		{func(s *spec.Source) { s.Map = map[string]string{"temp": "temperature"} }, "mean_id mean_temperature", "mean_id mean_temperature"},
		{func(s *spec.Source) {
			s.Map = map[string]string{"id": "temp"}
			s.Where = "temp > 0"
			s.Fields = []string{"id"}
		}, "mean_temp", "mean_temp"},
		{func(s *spec.Source) { s.Time = &spec.TimeField{Field: "temp", Unit: "s"} }, "mean_id", "mean_id mean_temperature"},
	} {
		names := testkit.Compiled(t, func(p *spec.Pipeline) { c.change(&p.Sources[0]) }).Names(0)
		for _, writer := range []struct {
			schema *format.Schema
			want   string
		}{{before, c.before}, {after, c.after}} {
			if got := means(t, writer.schema.Called(names), c.change); got != writer.want {
				t.Errorf("names %v: got %s, want %s", names, got, writer.want)
			}
		}
	}
}

// Two listed fields of one topic need names that differ in the results. Of several topics, each may
// have one of them.
func TestListedFieldsOfOneName(t *testing.T) {
	for _, c := range []struct{ topic, fields, want string }{
		{"a", "value0 value1", "pipelines.telemetry.source.fields[1]: the results of value0 and value1 would have the same names. Rename one of them with map"},
		{"a", "az.x value1 az_x", "pipelines.telemetry.source.fields[2]: the results of az.x and az_x would have the same names. Rename one of them with map"},
		{"a", "wave[0:2] wave[1] value0", ""},
		{"a*", "value0 value1", ""},
	} {
		_, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) {
			p.Sources[0].Topics, p.Sources[0].Fields, p.Sources[0].Map = []string{c.topic}, strings.Fields(c.fields), map[string]string{"value0": "value1"}
		}), planner.Options{})
		if got := fmt.Sprint(err); got != c.want && (err != nil || c.want != "") {
			t.Errorf("%s: got %v, want %s", c.fields, err, c.want)
		}
	}
}

// A list of fields may hold any text. Compile refuses it, or every schema can be asked for it.
func TestAnyListOfFields(t *testing.T) {
	s := schemaOf(t, "a:double", "w:"+floats, "aa:"+record("Az", "a:double", "w:"+floats))
	r := rand.New(rand.NewPCG(1, 1))
	compiled := 0
	for range 3000 {
		item := make([]byte, 1+r.IntN(10))
		for i := range item {
			item[i] = `aw**?[]0:3.-\^N`[r.IntN(15)]
		}
		p, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) {
			p.Sources[0].Fields, p.Sources[0].ExcludeFields = []string{string(item)}, []string{string(item[len(item)/2:])}
		}), planner.Options{})
		if err != nil {
			continue
		}
		compiled++
		taken := p.Selection(0, s).Taken
		if err := p.CheckFields(func(int) []planner.Schema { return []planner.Schema{s} }); err != nil && len(taken) > 0 {
			t.Errorf("%q takes %v, and is a mistake: %v", item, taken, err)
		}
		p.Opens(0, "aa.a", true)
	}
	if compiled < 500 {
		t.Errorf("only %d lists were compiled", compiled)
	}
}
