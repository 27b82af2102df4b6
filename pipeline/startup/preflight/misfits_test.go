package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func TestTopicsThatDoNotFit(t *testing.T) {
	play(t, "misfits", func(s *scene) {
		number, text := avroRecord("r", "x int", "k int"), avroRecord("r", "x string", "k int")
		s.avroTopic("t", number)
		s.avroTopic("u", text)
		s.check("one topic has a string", "source: {topics: [t, u]}", finding.SchemaUnusable)
		s.check("in a shared sink", "source: {topics: [t, u]}, sink: out", finding.SchemaUnusable)
		s.with(byWorker).check("a worker waits for a record", "source: {topics: [t, u]}")
		const filtering = "source: {topics: [t, u], where: k == 1}"
		s.check("without records, where shows nothing", filtering, finding.SchemaUnusable)
		s.putAvro("u", "u-value", text, 0, 0)
		s.check("where may leave out these records", filtering)
		s.avroTopic("v", number, text)
		s.putAvro("v", "v-value", number, 2, 2)
		s.check("the type has fitted until now", "source: {topics: [t, v], where: k == 1}", finding.SchemaUnusable)

		s.topic("waves", `{"v":[1,2,3]}`)
		s.check("a range cuts a JSON array", reading("waves", "fields: ['v[0:2]']")+", operations: sum", finding.NumbersNotAggregated)
		s.check("the range is long enough", reading("waves", "fields: ['v[0:3]']")+", operations: sum")
		s.avroTopic("arrays")
		s.putAvro("arrays", "arrays-value", avroRecord("r", `v {"type":"array","items":"int"}`), 6, 2, 2, 2, 0)
		s.check("a range cuts an Avro array", "source: {topics: arrays, fields: ['v[0:2]']}, operations: sum", finding.NumbersNotAggregated)
		s.check("without where, records do not excuse a topic", "source: {topics: [t, u]}", finding.SchemaUnusable)
	})
}
