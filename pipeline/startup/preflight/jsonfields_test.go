package preflight_test

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

func TestFieldsOfPlainRecords(t *testing.T) {
	play(t, "jsonfields", func(s *scene) {
		f := s.with(byBackfill).check
		s.topic("t", `{"kind":"a","data":{"x":1},"speed":2}`, `{"kind":"a","data":{"x":1},"speed":2}`)
		f("within finds its object", reading("t", "within: data"))
		f("within finds none, which is said once", reading("t", "within: body"), finding.WithinUnmatched)
		f("where would need the object", reading("t", "within: body", "where: x > 0"), finding.WithinUnmatched)
		f("where leaves these records out", reading("t", "within: body", `where: '$record.kind == "b"'`))
		f("a similar name", reading("t")+", aggregates: {n: sum(sped)}", finding.FieldNotSeen)
		f("a rare field", reading("t")+", aggregates: {n: sum(refund)}", finding.FieldNotSeen)
		f("a key", reading("t")+", group_by: customer, aggregates: {n: count()}", finding.FieldNotSeen)
		f("a field of another type", reading("t")+", aggregates: {n: sum(data)}", finding.FieldNotSeen)
		s.topic("seldom", append([]string{`{"refund":1}`}, slices.Repeat([]string{xOne}, cluster.TailLeast)...)...)
		s.check("plan finds the field in an earlier record", reading("seldom")+", aggregates: {n: sum(refund)}")
		s.topic("decimals", `{"schema":{"type":"struct","fields":[{"field":"x","type":"bytes",`+
			`"name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}]},"payload":{"x":"AQ==","y":1}}`)
		f("a decimal of Kafka Connect", reading("decimals", "within: payload")+", operations: sum", finding.DecimalsUnread)
	})
}
