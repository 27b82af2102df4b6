package world

import (
	"context"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file writes records whose values the test gives as text or bytes, and has the times that many tests use.

// OnApril returns a time on a day of April.
func OnApril(dayOfMonth, hour int) time.Time {
	return time.Date(2026, 4, dayOfMonth, hour, 0, 0, 0, time.UTC)
}

// PutRaw writes a record to the topic mount.
func (w *World) PutRaw(key, value []byte, headers ...kgo.RecordHeader) {
	w.T.Helper()
	if err := w.Client.ProduceSync(w.T.Context(), &kgo.Record{Topic: "mount", Timestamp: Epoch, Key: key, Value: value, Headers: headers}).FirstErr(); err != nil {
		w.T.Fatal(err)
	}
}

// Epoch is the time of the records whose time does not matter to their test.
var Epoch = time.Unix(1_700_000_000, 0)

// PutTexts writes records of plain JSON, 10 ms apart.
func (w *World) PutTexts(topic string, partition int32, at time.Time, texts ...string) {
	w.T.Helper()
	var records []*kgo.Record
	for i, text := range texts {
		records = append(records, &kgo.Record{
			Topic: topic, Partition: partition, Timestamp: at.Add(time.Duration(i) * 10 * time.Millisecond), Value: []byte(text),
		})
	}
	if err := w.Client.ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		w.T.Fatal(err)
	}
}

// Day is the length of a day in UTC.
const Day = 24 * time.Hour

// April is a morning two months before virtual time begins, so the windows around it have ended.
var April = time.Date(2026, 4, 1, 6, 0, 0, 0, time.UTC)

// MetersWith returns the plan of the spec Meters with further settings.
func (w *World) MetersWith(fields string) []*planner.Plan {
	return []*planner.Plan{testkit.Parsed(w.T, fmt.Sprintf(Meters, fields))}
}

// PutEvery writes n records of the device a into the first partition of a topic, a step apart.
func (w *World) PutEvery(topic string, first time.Time, step time.Duration, n int) {
	w.T.Helper()
	for i := range n {
		at := first.Add(time.Duration(i) * step)
		w.PutTexts(topic, 0, at, fmt.Sprintf(`{"id":"a","site":"s","x":1,"t":%d}`, at.Unix()))
	}
}

// PutOne writes one record of the device a.
func (w *World) PutOne(topic string, at time.Time) { w.PutEvery(topic, at, 0, 1) }
