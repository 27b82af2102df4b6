package preflight_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/unique"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestUniqueOnRecentRecords(t *testing.T) {
	play(t, "unique", func(s *scene) {
		const byID = "unique: {by: id, within: 1m}"
		record := func(topic string, partition int32, ago time.Duration, key, id string) *kgo.Record {
			r := &kgo.Record{Topic: topic, Partition: partition, Timestamp: sceneTime.Add(-ago), Value: fmt.Appendf(nil, `{"x":1,"id":%s}`, id)}
			if key != "" {
				r.Key = []byte(key)
			}
			return r
		}
		s.topic("one")
		s.produce(record("one", 0, time.Hour, "", "1"), record("one", 0, time.Minute, "", "2"), record("one", 0, 0, "", "3"), record("one", 0, 0, "", "3"))
		s.check("only the ids within the time are kept", reading("one", byID), finding.UniqueMemory)
		s.check("they just fit", reading("one", byID)+fmt.Sprint(", max_samples: ", 3*unique.Values), finding.UniqueMemory)
		s.check("they do not fit", reading("one", byID)+fmt.Sprint(", max_samples: ", 3*unique.Values-1), finding.UniqueTooLarge)
		s.check("where passes half of them", reading("one", byID, "where: id < 3"), finding.UniqueMemory)
		s.check("where passes none", reading("one", byID, "where: id > 9"))
		s.topic("anonymous", xOne, "damaged")
		s.check("no record has an id", reading("anonymous", byID), finding.RepeatsMissed, finding.FieldNotSeen)

		for _, name := range []string{"keyless", "spread", "apart"} {
			s.wideTopic(name, 2)
		}
		s.produce(record("keyless", 0, 0, "", "1"))
		s.check("records without keys can go anywhere", reading("keyless", byID), finding.RepeatsMissed, finding.UniqueMemory)
		s.produce(record("apart", 0, time.Hour, "a", "1"), record("apart", 1, 0, "b", "1"))
		s.check("the same id much later is no duplicate", reading("apart", byID), finding.UniqueMemory)
		s.produce(record("spread", 0, time.Minute, "a", "2"), record("spread", 0, time.Second, "a", "1"), record("spread", 1, 0, "b", "1"))
		s.check("a duplicate is in another partition", reading("spread", byID), finding.RepeatsMissed, finding.UniqueMemory)
	})
}
