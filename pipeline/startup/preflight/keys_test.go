package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestFieldsOfKeys(t *testing.T) {
	play(t, "keys", func(s *scene) {
		s.topic("plain")
		s.produce(&kgo.Record{Topic: "plain", Key: []byte(`{"site":"a"}`), Value: []byte(xOne)})
		f := s.with(byBackfill).check
		f("a JSON key has the field", reading("plain")+", group_by: $key.site")
		f("a JSON key lacks it", reading("plain")+", group_by: $key.stie", finding.FieldNotSeen)
		s.avroTopic("t", avroRecord("r", "x int"))
		f("keys have no schema", "source: t, group_by: $key.stie")
		s.Subject("t-key", `"bytes"`)
		f("their schema says nothing", "source: t, group_by: $key.stie")
		s.Subject("t-key", avroRecord("k", "site string"))
		if report := f("the schema of keys has the field", "source: t, group_by: $key.site"); report.Topics[0].Key == nil {
			s.T.Error("the topic lacks the schema of its keys")
		}
		f("the schema of keys lacks it", "source: t, group_by: $key.stie", finding.FieldNotSeen)
	})
}
