package preflight_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// These tests follow the advice of real messages: they take it out of the log or the error, put it into the
// spec, run again, and check the value.

// topicOf is what a topic holds: objects of plain JSON, or records of Avro with the fields of their schema.
type topicOf struct {
	json   []string
	schema string
	avro   []world.Fields
}

func jsonOf(records ...string) topicOf { return topicOf{json: records} }

func avroOf(schema string, records ...world.Fields) topicOf {
	return topicOf{schema: schema, avro: records}
}

// logLine is a line of the log.
type logLine struct {
	Level, Msg, Write, Missing string
	Fields, Objects            []string
}

// follower runs one spec after another on a topic.
type follower struct {
	*world.World
	format string
	runs   int
}

func newFollower(t *testing.T, topic topicOf) *follower {
	f := &follower{World: world.NewBare(t, "mount"), format: "json"}
	if topic.schema == "" {
		f.PutTexts("mount", 0, world.Epoch, topic.json...)
	} else {
		f.PutAs(world.Record(topic.schema), "mount", 0, "", world.Epoch, topic.avro...)
		f.format = "avro"
	}
	return f
}

// run returns the log of a new pipeline with these settings of its source.
func (f *follower) run(source string) (lines []logLine, err error) {
	f.runs++
	text := fmt.Sprintf("pipelines:\n  p%d:\n    source: {topics: mount, format: %s, %s}\n    window: 1h\n    operations: mean\n"+
		"    sink: {topic: out%[1]d, format: json}\n", f.runs, f.format, source)
	ctx, cancel := context.WithTimeout(f.T.Context(), world.Patient)
	defer cancel()
	var log bytes.Buffer
	cfg := program.Config(f.World, "w")
	cfg.UntilEnd, cfg.CloseOpen, cfg.Log = true, true, slog.New(slog.NewJSONHandler(&log, nil))
	_, err = kafka.Run(ctx, cfg, []*planner.Plan{testkit.Parsed(f.T, text)})
	for d := json.NewDecoder(&log); d.More(); {
		var line logLine
		if err := d.Decode(&line); err != nil {
			f.T.Fatal(err)
		}
		line.Write = asSettings(line.Write)
		lines = append(lines, line)
	}
	return lines, err
}

// wantResult runs a spec that must have no error and no warning, and compares the end of its one result.
func (f *follower) wantResult(source, want string) {
	f.T.Helper()
	lines, err := f.run(source)
	if i := slices.IndexFunc(lines, func(l logLine) bool { return l.Write != "" || l.Missing != "" }); err != nil || i >= 0 {
		f.T.Fatalf("with %s: %v, and the log %+v", source, err, lines)
	}
	got := f.Texts(fmt.Sprint("out", f.runs))
	if len(got) != 1 || !slices.Equal(membersOf(got[0]), membersOf(want)) {
		f.T.Errorf("with %s\ngot  %s\nwant %s", source, got, want)
	}
}

// membersOf returns the members of a result from count on, sorted.
func membersOf(result string) []string {
	members := strings.Split(strings.TrimSuffix(result[strings.Index(result, `"count"`)+1:], "}"), `,"`)
	return slices.Sorted(slices.Values(members))
}

// asSettings returns advice for a source as the entries of a mapping.
func asSettings(advice string) string {
	return strings.ReplaceAll(strings.TrimSuffix(strings.ReplaceAll(advice, "`", ""), " in the source"), " and ", ", ")
}

var settingName = regexp.MustCompile(`(?:^|, )(fields|booleans|exclude_fields|derive|where|within|time): `)

// overwrite returns the settings of a source, with those of the advice in place of its own.
func overwrite(source, advice string) string {
	settings := map[string]string{}
	for _, text := range []string{source, advice} {
		for i, value := range settingName.Split(text, -1)[min(len(text), 1):] {
			if text != "" {
				name := settingName.FindAllStringSubmatch(text, -1)[i][1]
				settings[name] = name + ": " + value
			}
		}
	}
	return strings.Join(slices.Sorted(maps.Values(settings)), ", ")
}

func TestAdviceForStringInAnotherSchema(t *testing.T) {
	f := newFollower(t, avroOf(world.StringField, world.Fields{"s": "10"}, world.Fields{"s": "off"}))
	f.PutAs(`{"type":"record","name":"Other","fields":[{"name":"s","type":"double"}]}`, "mount", 0, "", world.Epoch, world.Fields{"s": 30.0})
	lines, err := f.run("")
	advice := ""
	for _, l := range lines {
		advice = cmp.Or(l.Write, advice)
	}
	if err != nil || advice == "" {
		t.Fatalf("%v, and the log %+v", err, lines)
	}
	f.wantResult(advice, `"count":3,"mean_s_number":20`)
}

func TestAdviceForNumbersLeftOut(t *testing.T) {
	for name, c := range map[string]struct {
		topic        topicOf
		source       string
		named, after string // the level and the fields of the one message; the result with its advice
	}{
		"sometimes a string":          {jsonOf(`{"w":10,"n":1}`, `{"w":"30"}`), "", "", `"count":2,"mean_w":20,"mean_n":1`},
		"sometimes a word":            {jsonOf(`{"w":"N/A"}`, `{"w":"30"}`, `{"w":10}`), "", "", `"count":3,"mean_w":20`},
		"sometimes true":              {jsonOf(`{"w":true}`, `{"w":0}`), "", "WARN partial [w]", `"count":2,"mean_w":0.5`},
		"in a later object":           {jsonOf(`[{"w":10},{"w":"30","a":{"b":"1"}}]`), "exclude_fields: a", "", `"count":2,"mean_w":20`},
		"a string under a glob":       {jsonOf(`{"v":{"mtu":1500,"octets":"5000"},"x":1}`), "fields: v.*", "WARN [v.octets]", `"count":1,"mean_v_mtu":1500,"mean_v_octets_number":5000`},
		"a key with a dot":            {jsonOf(`{"f":{"idle":80,"Heap.used":99}}`), "fields: f.*", "WARN [f.Heap.used]", `"count":1,"mean_f_idle":80,"mean_f_Heap_used":99`},
		"through a key with a dot":    {jsonOf(`{"g":{"up":{"v":1},"jvm.heap":{"v":2,"w":3}}}`), "fields: g.*.v", "WARN [g.jvm.heap.v]", `"count":1,"mean_g_up_v":1,"mean_g_jvm_heap_v":2`},
		"a name of the window":        {jsonOf(`{"idle":80,"count":7}`), "", "", `"count":1,"mean_idle":80,"mean_count":7`},
		"time":                        {jsonOf(`{"x":1,"time":7,"on":true,"id":"12"}`), "", "INFO [time on id]", `"count":1,"mean_x":1,"mean_time":7,"mean_on":1,"mean_id_number":12`},
		"in an object":                {jsonOf(`{"up":1}`, `{"up":1,"cpu":{"float":10,"t[C]":3}}`), "", "WARN [cpu.float cpu.t[C]]", `"count":2,"mean_up":1,"mean_cpu_float":10,"mean_cpu_t_C":3`},
		"sometimes an array":          {jsonOf(`{"p":7}`, `{"p":[4]}`, `{"p":[4,26]}`), "fields: '**'", "WARN [p[:]]", `"count":3,"mean_p":7,"mean_p_each":[4,26]`},
		"an array of objects":         {jsonOf(`{"x":1,"legs":[{"x":2,"y":9},{"x":3}]}`), "fields: '**.x'", "WARN [legs[0:2].x]", `"count":1,"mean_x":1,"mean_legs_0_x":2,"mean_legs_1_x":3`},
		"several arrays":              {jsonOf(`{"a":[1],"b":[2,3],"tags":["x"]}`), "", "WARN [a[:] b[:]]", `"count":1,"mean_a_each":[1],"mean_b_each":[2,3]`},
		"arrays under a glob":         {jsonOf(`{"x":1,"xa":[1],"xb":[2],"c":[3]}`), "fields: 'x*'", "WARN [xa[:] xb[:]]", `"count":1,"mean_x":1,"mean_xa_each":[1],"mean_xb_each":[2]`},
		"arrays in an object":         {jsonOf(`{"o":{"a":[1],"b":[2]}}`), "", "WARN [o.a[:] o.b[:]]", `"count":1,"mean_o_a_each":[1],"mean_o_b_each":[2]`},
		"a word in an array":          {jsonOf(`{"a":[1,"n/a"]}`), "", "WARN [a[:]]", `"count":1,"mean_a_each":[1,null]`},
		"a string in an array":        {jsonOf(`{"a":[1,2]}`, `{"a":[3,"4"]}`), "fields: '*[:]'", "", `"count":2,"mean_a_each":[2,3]`},
		"a string among samples":      {jsonOf(`{"a":[1,"4"]}`), "fields: '*[*]'", "", `"count":1,"mean_a_all":2.5`},
		"an array of strings":         {jsonOf(`{"a":["1","2"],"b":[3]}`), "fields: '*[:]'", "WARN [a[:]]", `"count":1,"mean_a_each":[1,2],"mean_b_each":[3]`},
		"nested arrays":               {jsonOf(`{"m":[[1,2]],"b":[3]}`), "fields: '*[:]'", "WARN [m[0:1][0:2]]", `"count":1,"mean_m_0_0":1,"mean_m_0_1":2,"mean_b_each":[3]`},
		"an array with a taken name":  {jsonOf(`{"a_each":5,"a":[1]}`), "", "WARN [a[:]]", `"count":1,"mean_a_each":5,"mean_a_0":1`},
		"booleans in an array":        {jsonOf(`{"x":1,"on":[true,false]}`), "fields: ['*', '*[:]']", "INFO [on[:]]", `"count":1,"mean_x":1,"mean_on_each":[1,0]`},
		"arrays of booleans":          {jsonOf(`{"x":1,"a":[true],"b":[false]}`), "", "INFO [a[:] b[:]]", `"count":1,"mean_x":1,"mean_a_each":[1],"mean_b_each":[0]`},
		"Avro: booleans":              {avroOf(world.IntField+`{"name":"on","type":"boolean"},{"name":"b","type":{"type":"array","items":"boolean"}}`, world.Fields{"n": 1, "on": true, "b": []bool{false}}), "fields: ['*', '*[:]']", "INFO [on b[:]]", `"count":1,"mean_n":1,"mean_on":1,"mean_b_each":[0]`},
		"Avro: an array of decimals":  {avroOf(world.IntField+`{"name":"d","type":{"type":"array","items":{"type":"bytes","logicalType":"decimal","precision":9,"scale":1}}}`, world.Fields{"n": 1, "d": []any{big.NewRat(5, 2)}}), "fields: ['*', '*[:]']", "WARN [d[:]]", `"count":1,"mean_n":1,"mean_d_each":[2.5]`},
		"beside NaN":                  {jsonOf(`{"env":{"t":20,"h":NaN,"p":-Infinity}}`), "", "WARN [env.t]", `"count":1,"mean_env_t":20`},
		"within a string":             {jsonOf(`{"seq":{"n":1},"d":"{\"t-1\":\"2\"}"}`, `{"d":{"t-1":"off"}}`), "within: d", "WARN [t-1]", `"count":2,"mean_t_1_number":2`},
		"compared in where":           {jsonOf(`{"x":1,"count":7}`, `{"x":"1","count":0,"a":[1]}`), "where: count > 0", "", `"count":1,"mean_x":1,"mean_count":7`},
		"Avro: a map":                 {avroOf(world.IntField+world.MapField, world.Fields{"n": 1, "m": map[string]any{"a.b": 2.0}}, world.Fields{"n": 1, "m": map[string]any{"c": 3.0}}), "fields: '**'", "WARN [m.a.b m.c]", `"count":2,"mean_n":1,"mean_m_a_b":2,"mean_m_c":3`},
		"Avro: an array and a record": {avroOf(world.IntField+world.WaveField+","+world.AzField, world.Fields{"n": 1, "wave": []float64{2, 3}, "az": map[string]any{"x": 4}}), "", "WARN [wave[:] az.x]", `"count":1,"mean_n":1,"mean_wave_each":[2,3],"mean_az_x":4`},
		"Avro: a string":              {avroOf(world.IntField+world.StringField, world.Fields{"n": 1, "s": "2.5"}), "", "INFO [s]", `"count":1,"mean_n":1,"mean_s_number":2.5`},
		"Avro: a number or a string":  {avroOf(world.IntField+`{"name":"u","type":["null","double","string"]}`, world.Fields{"n": 1, "u": 10.0}, world.Fields{"n": 1, "u": "30"}, world.Fields{"n": 1, "u": "off"}), "", "WARN [u]", `"count":3,"mean_n":1,"mean_u_number":20`},
		"Avro: a decimal":             {avroOf(world.IntField+`{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":1}}`, world.Fields{"n": 1, "d": big.NewRat(5, 2)}), "", "WARN [d]", `"count":1,"mean_n":1,"mean_d":2.5`},
		"Avro: results of one name":   {avroOf(`{"name":"az_x","type":"int"},`+world.AzField, world.Fields{"az_x": 1, "az": map[string]any{"x": 2}}), "fields: '**'", "WARN [az.x]", `"count":1,"mean_az_x":1,"mean_az_x_number":2`},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFollower(t, c.topic)
			lines, err := f.run(c.source)
			lines = slices.DeleteFunc(lines, func(l logLine) bool { return l.Write == "" })
			if needsNone := c.named == ""; needsNone && err == nil && len(lines) == 0 {
				f.wantResult(c.source, c.after)
				return
			}
			if err != nil || len(lines) != 1 {
				t.Fatalf("got %v and the advice %+v", err, lines)
			}
			level := lines[0].Level
			if strings.Contains(lines[0].Msg, "leave out some records") {
				level += " partial"
			}
			if got := fmt.Sprint(level, " ", lines[0].Fields); got != c.named {
				t.Errorf("got %s, want %s", got, c.named)
			}
			f.wantResult(overwrite(c.source, lines[0].Write), c.after)
		})
	}
}

// In each case, the first group of advice replaces wrong in the spec. A second group is a further setting.
func TestAdviceForNamesAndTypes(t *testing.T) {
	const times = `{"name":"a","type":"string"},{"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"]}},{"name":"on","type":"boolean"}`
	others := avroOf(times, world.Fields{"a": "1970-01-01 00:10:00", "e": "A", "on": true})
	word := avroOf(world.IntField+world.StringField, world.Fields{"n": 1, "s": "2.5"}, world.Fields{"n": 0, "s": "true"})
	nested := avroOf(world.IntField+world.AzField+","+world.WaveField+","+world.MapField, world.Fields{"n": 1, "az": map[string]any{"x": 4}, "wave": []float64{2}, "m": map[string]any{"a": 3.0}})
	for name, c := range map[string]struct {
		topic                        topicOf
		source, wrong, advice, after string
		misspelt                     bool
	}{
		"a listed string":          {word, "fields: [s]", "[s]", `write fields: \[(\S+)\] and (derive: \{.*\})`, `"count":2,"mean_s_number":2.5`, false},
		"a string in a sum":        {word, "fields: n, derive: {d: s + 1}", "s +", `write (number\(s\))`, `"count":2,"mean_n":0.5,"mean_d":3.5`, false},
		"a string of a time":       {others, "fields: d, derive: {d: a * 1}", "a *", `or (epoch\(a\))`, `"count":1,"mean_d":600`, false},
		"an enum as number":        {others, "fields: d, derive: {d: '(e) * 1'}", "(e)", `as in (.*)`, `"count":1,"mean_d":1`, false},
		"a boolean as string":      {others, `fields: on, where: on == "true"`, `on == "true"`, `as in (on == true)`, `"count":1,"mean_on":1`, false},
		"a glob of a boolean":      {others, "fields: ['o*']", "o*", `; write (\S+)`, `"count":1,"mean_on":1`, false},
		"a class of digits":        {nested, "fields: ['wave[0-0]']", "'wave[0-0]'", `; write (\S+)`, `"count":1,"mean_wave_0":2`, false},
		"names in one string":      {nested, "fields: 'n, az.x'", "'n, az.x'", `for a list, write (.*)`, `"count":1,"mean_n":1,"mean_az_x":4`, false},
		"a wrong within":           {nested, "within: data", "data", `the fields that hold records are (\S+)`, `"count":1,"mean_x":4`, false},
		"JSON: a wrong within":     {jsonOf(`{"r":[{"x":1},{"x":3}],"d":{"x":"2","y":4}}`), "fields: y, within: data", "data", `objects \[r (\S+)\]`, `"count":1,"mean_y":4`, false},
		"a number as condition":    {word, "fields: n, where: n", "where: n", `write (n != 0)`, `"count":1,"mean_n":1`, false},
		"a string as condition":    {word, "fields: n, where: s", "where: s", `as in (s == "true")`, `"count":1,"mean_n":0`, false},
		"a number as string":       {word, `fields: n, where: n == "1"`, `n == "1"`, `as in (n == 1)`, `"count":1,"mean_n":1`, false},
		"a listed record":          {nested, "fields: [az]", "[az]", `write (az\.\*)`, `"count":1,"mean_az_x":4`, false},
		"a listed array":           {nested, "fields: [wave]", "[wave]", `write (\S+) instead`, `"count":1,"mean_wave_each":[2]`, false},
		"an array of samples":      {nested, "fields: [wave]", "[wave]", `write (\S+) instead\. If .* write \[\*\] in place of \[:\]`, `"count":1,"mean_wave_all":2`, false},
		"a number as array":        {nested, "fields: ['n[:]']", "n[:]", `n\[:\] needs an array of numbers, but field n is int; write (\S+)`, `"count":1,"mean_n":1`, false},
		"a record as array":        {nested, "fields: ['az[:]']", "az[:]", `az\[:\] needs an array .*; write (\S+)`, `"count":1,"mean_az_x":4`, false},
		"a misspelt array":         {nested, "fields: ['wav[:]']", "wav[:]", `field wav\[:\] \(did you mean (\S+)\?`, `"count":1,"mean_wave_each":[2]`, false},
		"JSON: a number as array":  {jsonOf(`{"x":1}`), "fields: ['x[*]']", "x[*]", `x\[\*\] needs an array of numbers, but field x is 1; write (\S+)`, `"count":1,"mean_x":1`, false},
		"JSON: a glob of elements": {jsonOf(`{"wave":[1,2]}`), "fields: ['*[0:8]']", "*[0:8]", `or write "(\S+)"`, `"count":1,"mean_wave_each":[1,2]`, false},
		"a glob into a map":        {nested, "fields: ['m.*']", "m.*", `write (\S+) instead \(replace KEY `, `"count":1,"mean_m_a":3`, false},
		"a record in a sum":        {nested, "fields: n, derive: {d: az + 1}", "az +", `such as (\S+)`, `"count":1,"mean_n":1,"mean_d":5`, false},
		"a misspelt path":          {nested, "fields: [az.y]", "az.y", `did you mean (\S+)\?`, `"count":1,"mean_az_x":4`, false},
		"JSON: a misspelt path":    {jsonOf(`{"x":1}`, `[{"x":1},{"gps":{"speed":2}}]`), "fields: [gps.sped]", "gps.sped", `did you mean (\S+)\?`, `"count":3,"mean_gps_speed":2`, true},
		"JSON: a listed array":     {jsonOf(`{"wave":[1,2]}`), "fields: [wave]", "[wave]", `; write (\S+)`, `"count":1,"mean_wave_each":[1,2]`, false},
		"JSON: only strings":       {jsonOf(`{"v":{"a":"1"}}`), "fields: ['v.*']", "v.*", `; write (\S+)`, `"count":1,"mean_v_a":1`, false},
		"JSON: a word condition":   {jsonOf(`{"x":1,"s":"on"}`, `{"x":2,"s":"off"}`), "where: s", "where: s", `write (s == "on")`, `"count":1,"mean_x":1`, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFollower(t, c.topic)
			lines, err := f.run(c.source)
			told := fmt.Sprintln(err)
			for _, l := range lines {
				told += fmt.Sprintln(l.Msg, "objects", l.Objects, l.Missing)
			}
			found := regexp.MustCompile(c.advice).FindStringSubmatch(strings.ReplaceAll(told, "`", ""))
			if found == nil || strings.Contains(told, "spelling") != c.misspelt {
				t.Fatalf("got %s", told)
			}
			advice := strings.ReplaceAll(found[1], ".KEY", ".a")
			if strings.Contains(found[0], "[*] in place of [:]") {
				advice = strings.ReplaceAll(advice, "[:]", "[*]")
			}
			around := regexp.MustCompile(`^(?:(\[).*(\])|(\().*(\))|(where: ).*|.*( [+*])|.*)$`) // what stays of wrong
			source := strings.Replace(c.source, c.wrong, around.ReplaceAllString(c.wrong, "$1$3${5}"+advice+"$2$4$6"), 1)
			f.wantResult(overwrite(source, strings.Join(found[2:], "")), c.after)
		})
	}
}

// Schemas have a string and a number under one name. Listing the field would make the records of one of them bad.
func TestWarningOfFieldThatChangedItsType(t *testing.T) {
	f := newFollower(t, avroOf(`{"name":"w","type":"string"}`, world.Fields{"w": "30"}))
	f.PutAs(world.Record(`{"name":"w","type":"double"}`), "mount", 0, "", world.Epoch, world.Fields{"w": 10.0})
	lines, err := f.run("")
	i := slices.IndexFunc(lines, func(l logLine) bool { return strings.Contains(l.Msg, "leave out some records") })
	if err != nil || i < 0 || lines[i].Level != "WARN" || !strings.Contains(lines[i].Write, "number(w)") {
		t.Error(err, lines)
	}
}
