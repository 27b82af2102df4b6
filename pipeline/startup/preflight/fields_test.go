package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func TestFieldsOfSchemas(t *testing.T) {
	play(t, "fields", func(s *scene) {
		withX, withY := avroRecord("r", "x int", "name string"), avroRecord("r", "y int", "name string")
		s.avroTopic("t", withX)
		s.avroTopic("u", withY)
		s.check("no version has the field", "source: u", finding.FieldMissing)
		s.check("the field is no number", "source: t, aggregates: {n: sum(name)}", finding.FieldMissing)
		s.with(failing("Versions", errDown)).check("the versions are unknown", "source: u")
		s.with(func(c *call) { c.Joined = true }).check("a pipeline that has run goes on", "source: u", finding.FieldNotSeen)
		s.with(failing("Settings t", errDown)).check("a topic that is out of reach may have it", "source: {topics: [t, u]}", finding.FieldNotSeen, finding.Unavailable)
		onlyU := func(c *call) { c.Selects = func(_, topic string) bool { return topic == "u" } }
		s.with(byBackfill, onlyU).check("a topic that is not selected has it", "source: {topics: [t, u]}")
		s.with(byBackfill, onlyU).check("no topic has it, which only the refusal says", "source: {topics: [t, u]}, aggregates: {n: sum(z)}")

		excluding := "source: {topics: u, exclude_fields: x}, operations: sum"
		s.check("a name has no effect", excluding, finding.NameUnused)
		s.with(byBackfill, onlyU).check("a topic that is not selected may have the name", excluding)
		s.check("an expectation does not fit", "source: {topics: t, expect: 'z > 0'}", finding.UnexpectedValues)
		s.check("nothing reads a lookup", "source: {topics: t, lookup: {site: {file: "+s.file("sites.csv", "name,city\na,b\n")+", key: name}}}", finding.NameUnused)

		s.avroTopic("dropped", withX, withY)
		s.check("only an older version has the field", "source: dropped", finding.FieldNotSeen)
		s.avroTopic("versioned", avroRecord("a.order_v1", "x int"), avroRecord("b.order_v2", "y int"))
		s.check("the name of the type has a version", "source: versioned", finding.FieldNotSeen)
		s.avroTopic("kinds", avroRecord("order", "x int"), avroRecord("refund", "y int"))
		s.check("another type of the topic has the field", "source: kinds")
		s.avroTopic("untyped")
		s.putAvro("untyped", "r", withY, 2, 0)
		s.check("without a subject, the field may be rare", "source: untyped", finding.FieldNotSeen)

		s.check("but a key is seldom rare", "source: untyped, group_by: site, aggregates: {n: sum(y)}", finding.FieldNotSeen)
	})
}
