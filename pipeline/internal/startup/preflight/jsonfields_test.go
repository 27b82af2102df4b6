package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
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
	})
}
