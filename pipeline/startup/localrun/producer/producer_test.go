package producer

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

func TestInferredTypes(t *testing.T) {
	f := func(want string, values ...string) {
		t.Helper()
		var s shape
		for _, v := range values {
			s.add([]byte(v))
		}
		if got, err := json.Marshal(s.schema(new(int))); err != nil || string(got) != want {
			t.Errorf("%v: got %s, %v; want %s", values, got, err, want)
		}
	}
	f(`"long"`, "1", "2")
	f(`"double"`, "1", "2.5")
	f(`"double"`, "1", `"NaN"`)
	f(`["null","double"]`, "null")
	f(`["boolean","string"]`, `"on"`, "true")
	f(`{"items":"double","type":"array"}`, "[]", "[1,0.5]")
	f(`{"type":"map","values":"double"}`, `{"a b":1,"c":0.5}`)
	f(`{"fields":[{"name":"a","type":"long"},{"name":"b","type":["null","long"]}],"name":"Inferred1","type":"record"}`, `{"a":1}`, `{"a":1,"b":2}`)
}

func newProducer(t *testing.T, dir string) *Producer {
	t.Helper()
	p, err := New(localrun.NewRegistry(), dir)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestInferredSchemaWritesItsValues(t *testing.T) {
	p := newProducer(t, "")
	topic, err := p.Infer([][]byte{[]byte(`{"a":1}`)})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := topic.Value(nil, []byte(`{"a":3}`)); err != nil || string(got) != "\x00\x00\x00\x00\x01\x06" {
		t.Errorf("got %q, %v; want schema id 1 and the long 3", got, err)
	}
	if _, err := p.Infer([][]byte{[]byte(`{"a b":1}`)}); err == nil || !strings.Contains(err.Error(), "write `format: json`") {
		t.Errorf("a name that Avro does not allow: got %v", err)
	}
}

func TestKey(t *testing.T) {
	f := func(typ spec.KeyType, data, want string) {
		t.Helper()
		if got, err := Key(spec.Source{Key: typ}, []byte(data)); err != nil || string(got) != want {
			t.Errorf("%s as %q: got %q, %v; want %q", data, typ, got, err, want)
		}
	}
	f("", `"north"`, "north")
	f("", `{"id":1}`, `{"id":1}`)
	f("", "null", "")
	f(spec.KeyInt32, "-2", "\xff\xff\xff\xfe")
	f(spec.KeyInt64, "258", "\x00\x00\x00\x00\x00\x00\x01\x02")
	if got, err := Key(spec.Source{Key: spec.KeyInt32}, []byte("2147483648")); err == nil {
		t.Errorf("got %q for a number beyond 32 bits", got)
	}
}

// folderWith returns a folder with a schema of the topic tank for each extension.
func folderWith(t *testing.T, extensions ...string) string {
	t.Helper()
	texts := map[string]string{
		".avsc":  `{"type": "record", "name": "Tank", "fields": [{"name": "level", "type": "double"}]}`,
		".proto": `syntax = "proto3"; message Tank { double level = 1; }`,
	}
	dir := t.TempDir()
	for _, e := range extensions {
		if err := os.WriteFile(filepath.Join(dir, "tank"+e), []byte(texts[e]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestSchemaIsLookedForInFolders(t *testing.T) {
	source := testkit.Sample(nil).Sources[0]
	own, other := folderWith(t, ".avsc"), folderWith(t, ".proto")
	for dir, want := range map[string]string{own: filepath.Join(own, "tank.avsc"), folderWith(t): filepath.Join(other, "tank.proto")} {
		topic, err := newProducer(t, dir).Topic("tank", source, other)
		if err != nil || topic == nil || topic.File != want {
			t.Fatalf("got %+v, %v; want that of %s", topic, err, want)
		}
		if _, err := topic.Value(nil, []byte(`{"levle":1}`)); err == nil || !strings.Contains(err.Error(), "levle") {
			t.Errorf("%s: got %v for a misspelt field", want, err)
		}
	}
	if topic, err := newProducer(t, own).Topic("pump", source, other); topic != nil || err != nil {
		t.Errorf("a topic without a file: got %+v, %v", topic, err)
	}
	if _, err := newProducer(t, folderWith(t, ".avsc", ".proto")).Topic("tank", source); err == nil || !strings.Contains(err.Error(), "define the schema of topic tank") {
		t.Errorf("a topic with two files: got %v", err)
	}
}

func TestInputsAndUpstream(t *testing.T) {
	plan := func(name, source string) *planner.Plan {
		return testkit.Compiled(t, func(p *spec.Pipeline) { p.Name, p.Sources[0].Topics, p.Sink.Topic = name, []string{source}, name })
	}
	minutes, hours, other := plan("minutes", "mast"), plan("hours", "minutes"), plan("other", "tank-*")
	all := []*planner.Plan{minutes, hours, other}
	if names, patterns := Inputs(all); !slices.Equal(names, []string{"mast"}) || !slices.Equal(patterns, []string{"tank-*"}) {
		t.Errorf("the inputs are %q and %q", names, patterns)
	}
	if got := Upstream(hours, all); !slices.Equal(got, []*planner.Plan{hours, minutes}) {
		t.Errorf("%d plans lead to hours, want itself and minutes", len(got))
	}
}
