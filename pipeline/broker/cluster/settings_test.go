package cluster

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A new sink gets the broker's retention, even if its source has another.
func TestDefaultRetentionOfATopicWithItsOwn(t *testing.T) {
	for overridden, want := range map[string]string{
		"log.retention.hours=168":                          "604800000",
		"log.retention.hours=2 log.retention.hours=168":    "7200000",
		"log.retention.hours=-1":                           "-1",
		"log.retention.hours=2 log.retention.minutes=30":   "1800000",
		"log.retention.minutes=30 log.retention.ms=100000": "100000",
		"": "", // Some services report no synonyms.
	} {
		own := kmsg.DescribeConfigsResponseResourceConfig{Name: RetentionMS, Value: new("5"), Source: kmsg.ConfigSourceDynamicTopicConfig}
		for setting := range strings.FieldsSeq("retention.ms=5 " + overridden) {
			name, value, _ := strings.Cut(setting, "=")
			own.ConfigSynonyms = append(own.ConfigSynonyms, kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Name: name, Value: &value})
		}
		s := settingsOf(kmsg.DescribeConfigsResponseResource{Configs: []kmsg.DescribeConfigsResponseResourceConfig{own}})
		if s.Default[RetentionMS] != want || s.Value[RetentionMS] != "5" {
			t.Errorf("%s: got %+v, want the default %q", overridden, s, want)
		}
	}
}
