package world

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/protoschema"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// This file registers Avro and Protobuf schemas, and writes records that have them.

// These are fields of several types for Record. IntField ends with a comma, so that another can follow it.
const (
	IntField    = `{"name":"n","type":"int"},`
	MapField    = `{"name":"m","type":{"type":"map","values":"double"}}`
	StringField = `{"name":"s","type":"string"}`
	WaveField   = `{"name":"wave","type":{"type":"array","items":"double"}}`
	AzField     = `{"name":"az","type":{"type":"record","name":"Az","fields":[{"name":"x","type":"int"}]}}`
)

// PutV writes a record whose field v is a float64 or a []float64, with the schema that fits it.
func (w *World) PutV(format string, second int, v any) {
	w.T.Helper()
	at := Epoch.Add(time.Duration(second) * time.Second)
	text := strings.ReplaceAll(fmt.Sprintf(`{"v":%v}`, v), " ", ",")
	avroType := `"double"`
	protoType := "double"
	if _, isArray := v.([]float64); isArray {
		avroType = `{"type":"array","items":"double"}`
		protoType = "repeated double"
	}
	switch format {
	case "avro":
		w.PutAs(Record(`{"name":"v","type":`+avroType+`}`), "tel", 0, "", at, Fields{"v": v})
	case "protobuf":
		w.PutTexts("tel", 0, at, w.Framed("tel", sr.TypeProtobuf, `syntax = "proto3"; message M { `+protoType+` v = 1; }`, text)...)
	default:
		w.PutTexts("tel", 0, at, text)
	}
}

// Double returns a number as Avro and Protobuf encode a double.
func Double(v float64) []byte { return binary.LittleEndian.AppendUint64(nil, math.Float64bits(v)) }

// Framed puts a schema id before a body.
func Framed(id int, body ...byte) []byte { return append(format.AppendHeader(nil, int32(id)), body...) }

// Subject registers a schema under any subject.
func (w *World) Subject(name, schema string) sr.SubjectSchema {
	w.T.Helper()
	client, err := sr.NewClient(sr.URLs(w.Source))
	if err != nil {
		w.T.Fatal(err)
	}
	s, err := client.CreateSchema(w.T.Context(), name, sr.Schema{Schema: schema})
	if err != nil {
		w.T.Fatal(err)
	}
	return s
}

// telemetry is a schema with a field of each kind that groups and expressions use.
const telemetry = `{"type":"record","name":"mount","fields":[
	{"name":"stamp","type":["null","double"],"default":null},
	{"name":"index","type":["null","int"],"default":null,"doc":"which one"},
	{"name":"site","type":["null","string"],"default":null},
	{"name":"ok","type":["null","boolean"],"default":null},
	{"name":"value0","type":["null","double"],"default":null,"units":"deg"}]}`

// Fields are the values of one record.
type Fields map[string]any

// Put writes records of the telemetry schema.
func (w *World) Put(topic string, partition int32, key string, at time.Time, values ...Fields) {
	w.T.Helper()
	all := make([]Fields, len(values))
	for i, v := range values {
		all[i] = Fields{"stamp": nil, "index": nil, "site": nil, "ok": nil, "value0": nil}
		maps.Copy(all[i], v)
	}
	w.PutAs(telemetry, topic, partition, key, at, all...)
}

// Register makes a schema the latest of a topic, and returns its id.
func (w *World) Register(schema, topic string) int {
	w.T.Helper()
	client, err := sr.NewClient(sr.URLs(w.Source))
	if err != nil {
		w.T.Fatal(err)
	}
	registered, err := client.CreateSchema(context.Background(), topic+"-value", sr.Schema{Schema: schema})
	if err != nil {
		w.T.Fatal(err)
	}
	return registered.ID
}

// PutAs writes records of a schema.
func (w *World) PutAs(text, topic string, partition int32, key string, at time.Time, values ...Fields) {
	w.T.Helper()
	id := w.Register(text, topic)
	schema := avro.MustParse(text)
	for i, v := range values {
		body, err := schema.Encode(map[string]any(v))
		if err != nil {
			w.T.Fatal(err)
		}
		r := &kgo.Record{Topic: topic, Partition: partition, Timestamp: at.Add(time.Duration(i) * 10 * time.Millisecond),
			Value: append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), body...)}
		if key != "" {
			r.Key = []byte(key)
		}
		if err := w.Client.ProduceSync(context.Background(), r).FirstErr(); err != nil {
			w.T.Fatal(err)
		}
	}
}

// FirstMessage compiles a Protobuf schema, and returns its first message.
func (w *World) FirstMessage(schema string) protoreflect.MessageDescriptor {
	w.T.Helper()
	file, err := protoschema.Compile(schema, protoschema.Among(nil))
	if err != nil {
		w.T.Fatal(err)
	}
	return file.Top()[0]
}

// Marshal converts a record from JSON to Protobuf.
func (w *World) Marshal(of protoreflect.MessageDescriptor, record string) string {
	w.T.Helper()
	m := dynamicpb.NewMessage(of)
	if err := protojson.Unmarshal([]byte(record), m); err != nil {
		w.T.Fatal(err)
	}
	b, err := proto.Marshal(m)
	if err != nil {
		w.T.Fatal(err)
	}
	return string(b)
}

// Framed registers a schema of Protobuf or JSON, and returns records in JSON as its serializer writes them.
func (w *World) Framed(topic string, typ sr.SchemaType, schema string, records ...string) (values []string) {
	w.T.Helper()
	client, err := sr.NewClient(sr.URLs(w.Source))
	if err != nil {
		w.T.Fatal(err)
	}
	s, err := client.CreateSchema(context.Background(), topic+"-value", sr.Schema{Schema: schema, Type: typ})
	if err != nil {
		w.T.Fatal(err)
	}
	body := func(record string) string { return record }
	if typ == sr.TypeProtobuf {
		of := w.FirstMessage(schema)
		body = func(record string) string { return "\x00" + w.Marshal(of, record) }
	}
	for _, r := range records {
		values = append(values, string(format.AppendHeader(nil, int32(s.ID)))+body(r))
	}
	return values
}

// These are the schemas of a record with one number, in each format.
const (
	ValueProto = `syntax = "proto3"; message M { double value0 = 1; }`
	ValueJSON  = `{"properties": {"value0": {"type": "number"}}}`
	ValueAvro  = `{"type": "record", "name": "M", "fields": [{"name": "value0", "type": "double"}]}`
)

// Record returns a schema with these fields.
func Record(fields string) string { return `{"type":"record","name":"r","fields":[` + fields + `]}` }

// These are the fields of two schemas that differ in the type of x, and a spec that reads them.
const (
	XText   = `{"name":"x","type":"string"},{"name":"y","type":"double"}`
	XNumber = `{"name":"x","type":"double"},{"name":"y","type":"double"}`
	Sums1s  = `
pipelines:
  p:
    source: mount
    window: 1s
    operations: [sum]
    min_sample_size: 1
`
)
