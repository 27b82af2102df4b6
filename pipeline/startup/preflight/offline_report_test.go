package preflight_test

import (
	"errors"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestReportsWithoutKafka(t *testing.T) {
	playWithoutCluster(t, "offline", func(s *scene) {
		described := func(name string, fields ...string) preflight.Described {
			schema, err := avro.ParseSchema(avroRecord("r", fields...))
			if err != nil {
				t.Fatal(err)
			}
			return preflight.Described{Name: name, Schemas: []*format.Schema{schema}}
		}
		number := []preflight.Described{described("t", "x int")}
		s.offline("the schema fits", "source: t, operations: sum", number)
		s.offline("it lacks a field", "source: t, aggregates: {n: sum(y)}", number, finding.FieldMissing)
		s.offline("it lacks within", "source: {topics: t, within: body}", number, finding.WithinMissing)
		s.offline("it cannot be read", "source: t", []preflight.Described{{Name: "t", Err: errors.New("the file is damaged")}}, finding.SchemaUnusable)
		s.offline("the spec expects JSON", reading("t"), number, finding.WrongFormat)
		s.offline("the spec expects a schema", "source: t", examples(xOne), finding.WrongFormat)
		s.offline("one topic does not fit", "source: {topics: [t, u]}", append(number, described("u", "x string")), finding.SchemaUnusable)
		s.offline("a range cuts an array", reading("t", "fields: ['v[0:2]']")+", operations: sum", examples(`{"v":[1,2,3]}`), finding.NumbersNotAggregated)
		s.offline("updates are added up", reading("t", "within: after"), examples(`{"before":{"x":1},"after":{"x":2},"op":"u"}`), finding.ChangesSummed)
		s.offline("updates lack the previous row", reading("t")+", aggregates: {s: 'sum((after.x ?? 0) - (before.x ?? 0))'}",
			examples(`{"before":null,"after":{"x":2},"op":"u"}`), finding.ChangesSummed, finding.FieldNotSeen)
	})
}
