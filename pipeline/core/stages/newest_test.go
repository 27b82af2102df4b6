package stages

import (
	"testing"
	"time"
)

func TestNextRecordTime(t *testing.T) {
	const now, s, threeDays = 1e18, time.Second, 72 * time.Hour
	for name, c := range map[string]struct {
		age, delay, ownDelay time.Duration // the first two are those of the newest record
		bounded              bool
		wantAge              time.Duration
	}{
		"others are busy":         {age: 241 * s, delay: 240 * s, wantAge: 241 * s},
		"its own delay is longer": {age: s, ownDelay: 30 * s, wantAge: 30 * s},
		"all are silent":          {age: time.Hour, delay: 20 * s, wantAge: 30 * s},
		"none has had a record":   {age: now, wantAge: 70 * s},
		"the run learns no delay": {age: time.Hour, bounded: true, wantAge: 70 * s},
		"an import has ended":     {age: threeDays + 10*s, delay: threeDays, ownDelay: threeDays, wantAge: 70 * s},
	} {
		var newest Newest
		newest.Add(now-int64(c.age), int64(c.delay))
		got := time.Duration(now - newest.NextRecordTime(now, int64(c.ownDelay), int64(10*s), c.bounded))
		if got != c.wantAge {
			t.Errorf("%s: the next record is expected to be %v old, want %v", name, got, c.wantAge)
		}
	}
}
