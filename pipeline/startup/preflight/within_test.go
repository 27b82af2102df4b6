package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func TestWithinOfSchemas(t *testing.T) {
	play(t, "within", func(s *scene) {
		flat, nested := avroRecord("flat", "x int"), avroRecord("outer", "body "+avroRecord("inner", "x int"))
		inBody := func(topic string) string { return "source: {topics: " + topic + ", within: body}" }
		s.avroTopic("nested", nested)
		s.check("the latest schema has the record", inBody("nested"))
		s.avroTopic("flat", flat)
		s.check("no version has it", inBody("flat"), finding.WithinMissing)
		s.avroTopic("mixed", nested, flat)
		s.check("an older version has it", inBody("mixed"))
		s.with(failing("Versions", errDown)).check("the versions are unknown", inBody("mixed"), finding.Unavailable)
		s.avroTopic("untyped")
		s.putAvro("untyped", "flat", flat, 2)
		s.check("without a subject, other types may come", inBody("untyped"), finding.WithinUnmatched)
	})
}
