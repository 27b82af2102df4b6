package kafka_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/command/vet"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Each record's schema id says its format, within a topic and among those of a glob.
func TestFormatsOfOneRegistry(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"m-all": 1, "m-proto": 1, "m-json": 1})
	w.PutTexts("m-all", 0, world.Epoch, w.Framed("m-all", sr.TypeProtobuf, world.ValueProto, `{"value0": 1}`, `{}`)...)
	w.PutAs(world.ValueAvro, "m-all", 0, "", world.Epoch.Add(20*time.Millisecond), world.Fields{"value0": 2.0})
	w.PutTexts("m-all", 0, world.Epoch.Add(30*time.Millisecond), w.Framed("m-all", sr.TypeJSON, world.ValueJSON, `{"value0": 4}`, `{}`)...)
	w.PutTexts("m-proto", 0, world.Epoch, w.Framed("m-proto", sr.TypeProtobuf, world.ValueProto, `{"value0": 8}`)...)
	w.PutTexts("m-json", 0, world.Epoch, w.Framed("m-json", sr.TypeJSON, world.ValueJSON, `{"value0": 16, "undeclared": 1}`)...)
	if err := program.RunSpec(w, `pipelines: {p: {source: {topics: "m-*"}, window: 1s, operations: [sum, count], sink: {topic: out}, on_error: fail}}`, 1); err != nil {
		t.Fatal(err)
	}
	w.WantLines("out", `p {"count":7,"count_value0":6,"sum_value0":31,"time":0.5}`)
}

func TestSchemasFromFiles(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"avsc": 1, "proto": 1, "binpb": 1})
	of := w.FirstMessage(world.ValueProto)
	described := protodesc.ToFileDescriptorProto(of.ParentFile())
	described.Name = proto.String("m.proto")
	set, err := proto.Marshal(&descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{described}})
	if err != nil {
		t.Fatal(err)
	}
	double := func(v float64) string { return string(binary.LittleEndian.AppendUint64(nil, math.Float64bits(v))) }
	messages := []string{w.Marshal(of, `{"value0": 3}`), w.Marshal(of, `{}`)} // the second one has no bytes
	for _, c := range []struct {
		topic, format, schema string
		values                []string
	}{
		{"avsc", "avro", world.ValueAvro, []string{double(3), double(0)}},
		{"proto", "protobuf", world.ValueProto, messages},
		{"binpb", "protobuf", string(set), messages},
	} {
		file := filepath.Join(t.TempDir(), "m."+c.topic)
		if err := os.WriteFile(file, []byte(c.schema), 0o600); err != nil {
			t.Fatal(err)
		}
		w.PutTexts(c.topic, 0, world.Epoch, c.values...)
		text := fmt.Sprintf("pipelines: {%s: {source: {topics: %[1]s, format: {type: %s, schema: %q}}, window: 1s, operations: mean}}", c.topic, c.format, file)
		if _, err := program.RunPlain(w, text, true); err != nil {
			t.Fatal(err)
		}
		w.WantTexts(c.topic+"-aggregated", c.topic+` {"time":1700000000.5,"window_size":1,"count":2,"mean_value0":1.5}`)
	}
}

func TestVetSchemaFiles(t *testing.T) {
	for schema, want := range map[string]int{world.ValueAvro: 0, strings.Replace(world.ValueAvro, "double", "doubel", 1): 1} {
		file := filepath.Join(t.TempDir(), "m.avsc")
		if err := os.WriteFile(file, []byte(schema), 0o600); err != nil {
			t.Fatal(err)
		}
		text := fmt.Sprintf("pipelines: {p: {window: 1s, operations: mean,\n  source: {topics: m, format: {type: avro, schema: %q}}}}", file)
		errs := vet.SchemaFiles([]*planner.Plan{testkit.Parsed(t, text)})
		if len(errs) != want || want > 0 && (errs[0].Pos.Line != 2 || !strings.Contains(errs[0].Msg, "doubel")) {
			t.Errorf("%s: got %v", schema, errs)
		}
	}
}

// The order of entries does not matter, and the sink's Avro schema takes whatever they hold.
func TestGroupByEntriesOfSchemas(t *testing.T) {
	for name, c := range map[string]struct {
		typ     sr.SchemaType
		schema  string
		records []string
		want    string
	}{
		"map": {
			sr.TypeProtobuf, `syntax = "proto3"; message M { double v = 1; map<string, string> labels = 2; }`,
			[]string{`{"v":1,"labels":{"a":"x","b":""}}`, `{"v":2,"labels":{"b":"","a":"x"}}`, `{"v":4}`}, `
[{"a":"x","b":""}] {"count":2,"labels":{"a":"x","b":""},"sum_v":3,"time":0.5}
[{}] {"count":1,"labels":{},"sum_v":4,"time":0.5}`,
		},
		"message": {
			sr.TypeProtobuf, `syntax = "proto3"; message M { double v = 1; L labels = 2; }
				message L { int32 line = 1; optional string site = 2; repeated sint32 at = 3; map<int32, bool> on = 4; L up = 5; }`,
			[]string{`{"v":1,"labels":{"site":"a","at":[-1,2],"on":{"7":true},"up":{"line":3}}}`, `{"v":2,"labels":{}}`, `{"v":4}`}, `
[null] {"count":1,"labels":null,"sum_v":4,"time":0.5}
[{"at":[-1,2],"line":0,"on":{"7":true},"site":"a","up":{"at":[],"line":3,"on":{}}}] {"count":1,"labels":{"at":"[-1,2]","line":0,"on":"{\"7\":true}","site":"a","up":"{\"at\":[],\"line\":3,\"on\":{}}"},"sum_v":1,"time":0.5}
[{"at":[],"line":0,"on":{}}] {"count":1,"labels":{"at":"[]","line":0,"on":"{}"},"sum_v":2,"time":0.5}`,
		},
		"object": {
			sr.TypeJSON, `{"properties": {"v": {"type": "number"}, "labels": {"type": "object"}}}`,
			[]string{`{"v":1,"labels":{"a":"x","b":7}}`, `{"v":2,"labels":{"b":7,"a":"x"}}`, `{"v":4}`, `{"v":8,"labels":{"c":true,"d":0.5}}`}, `
[null] {"count":1,"labels":null,"sum_v":4,"time":0.5}
[{"a":"x","b":7}] {"count":2,"labels":{"a":"x","b":7},"sum_v":3,"time":0.5}
[{"c":true,"d":0.5}] {"count":1,"labels":{"c":true,"d":0.5},"sum_v":8,"time":0.5}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"m": 1})
			w.PutTexts("m", 0, world.Epoch, w.Framed("m", c.typ, c.schema, c.records...)...)
			if err := program.RunSpec(w, `pipelines: {p: {source: {topics: m}, group_by: labels.*, window: 1s, operations: sum, on_error: fail}}`, 1); err != nil {
				t.Fatal(err)
			}
			w.WantLines("m-aggregated", c.want)
		})
	}
}
