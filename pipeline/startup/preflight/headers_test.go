package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestHeadersThatRecordsLack(t *testing.T) {
	play(t, "headers", func(s *scene) {
		s.topic("empty")
		s.topic("bare", xOne)
		s.topic("t")
		s.produce(&kgo.Record{Topic: "t", Value: []byte(xOne), Headers: []kgo.RecordHeader{{Key: "tenant", Value: []byte("a")}, {Key: "region_id", Value: []byte("b")}}})
		f := s.with(byBackfill).check
		f("the header is there", reading("t")+", group_by: $header.tenant")
		f("there are no records", reading("empty")+", group_by: $header.tenant")
		f("there are no headers", reading("bare")+", group_by: $header.tenant", finding.FieldNotSeen)
		f("a required header", reading("t")+", group_by: $header.site", finding.FieldNotSeen)
		f("where needs none of the records", reading("t", "where: x > 1")+", group_by: $header.site", finding.FieldNotSeen)
		optional := func(name string) string {
			return reading("t", `derive: {h: '$header.`+name+` ?? "none"'}`) + ", group_by: h"
		}
		f("an optional header", optional("site"), finding.FieldNotSeen)
		f("a misspelled one", optional("tennant"), finding.FieldNotSeen)
		f("a related one", optional("region"), finding.FieldNotSeen)
		f("a related one that is read too", reading("t", `derive: {h: '$header.region ?? "none"'}`)+", group_by: [h, $header.region_id]", finding.FieldNotSeen)
	})
}
