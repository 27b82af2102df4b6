package cluster

import (
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// This file says how old the timestamp of a record may be when it is produced. The rule depends on Kafka's version:
//
//   - Before 3.6, message.timestamp.difference.max.ms is the limit in both directions.
//   - From 3.6 to 3.9, message.timestamp.before.max.ms is the limit. If that is unlimited, the older setting applies.
//   - Since 4.0, only message.timestamp.before.max.ms exists.
//
// Brokers report only the settings that they have, so the rule of 3.6 is right for all versions. No limit applies with
// message.timestamp.type=LogAppendTime. message.timestamp.after.max.ms limits only timestamps in the future.

// The settings that limit the age of a timestamp, and their value for no limit, which is also their default.
const (
	TimestampBefore     = "message.timestamp.before.max.ms"
	TimestampDifference = "message.timestamp.difference.max.ms"
	NoTimestampLimit    = "9223372036854775807"
)

// TimestampRemedy says what to do when a topic refuses results with INVALID_TIMESTAMP.
const TimestampRemedy = "The timestamp of a result is the middle of its window, so raise the topic's " + TimestampBefore +
	", or message.timestamp.after.max.ms if the window lies ahead of the broker's clock (before Kafka 4.0, also check " + TimestampDifference + ")"

// TimestampLimit returns how old a timestamp may be, and the settings that have a limit, beginning with the one in
// effect. To accept any age, all of them have to be lifted. There are none if the topic accepts any age already.
func (s Settings) TimestampLimit() (oldest time.Duration, names []string) {
	if s.Value[TimestampType] == LogAppendTime {
		return 0, nil
	}
	for _, name := range []string{TimestampBefore, TimestampDifference} {
		limit, limited := s.duration(name)
		if !limited {
			continue
		}
		if len(names) == 0 {
			oldest = limit
		}
		names = append(names, name)
	}
	return oldest, names
}

// LiftTimestampLimitCommand returns the command that lets a topic with some settings accept timestamps of any age.
func LiftTimestampLimitCommand(commands advice.Commands, topic string, s Settings) string {
	_, names := s.TimestampLimit()
	var lifted []string
	for _, name := range names {
		lifted = append(lifted, name+"="+NoTimestampLimit)
	}
	return commands.AlterTopic(topic, lifted...)
}
