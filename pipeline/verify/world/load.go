package world

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file fills a topic at a steady rate, for the tests of limits that depend on the traffic.

// LoadedHour is the hour at which virtual time begins, in ms.
const LoadedHour = 1_780_272_000_000

// AwaitLoaded lets virtual time pass until some ms after LoadedHour. A topic that has been loaded up to there is live.
func AwaitLoaded(ms int) { time.Sleep(time.Until(time.UnixMilli(int64(LoadedHour + ms)))) }

// Load writes JSON records at once, so that their Kafka timestamps say nothing about their rate. Record i has the event
// time ms(i), counted from LoadedHour, and the further fields of rest.
func (w *World) Load(topic string, from, to int, ms func(i int) int, rest string) {
	w.T.Helper()
	var all []*kgo.Record
	for i := from; i < to; i++ {
		all = append(all, &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"at":%d,"device":"d%d",%s}`, LoadedHour+ms(i), i%300, rest)})
	}
	if err := w.Client.ProduceSync(w.T.Context(), all...).FirstErr(); err != nil {
		w.T.Fatal(err)
	}
}

// AtHertz returns the event times for Load of records that come at a steady rate.
func AtHertz(hz int) func(int) int { return func(i int) int { return i * 1000 / hz } }

// OfLoaded returns a pipeline that reads what Load writes to the topics tel-*.
func OfLoaded(name, source, settings string) string {
	return fmt.Sprintf(`pipelines: {%s: {source: {topics: "tel-*", format: json, time: {field: at, unit: ms}, %s}, `+
		`idle: "off", sink: {topic: "%[1]s-{size}-{topic}", partitions: 1, format: avro}, %[3]s}}`, name, source, settings)
}
