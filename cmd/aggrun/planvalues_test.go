package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestEndToEndPlanQuotesNoRecords plants a value in records, for each kind of finding that shows one in a terminal.
func TestEndToEndPlanQuotesNoRecords(t *testing.T) {
	const planted = "4711081"
	s := newStage(t)
	for topic, record := range map[string]string{
		"orders": `{"account": "DE4711081", "number": 4711081000000000, ` +
			`"start": "2026-01-31T10:00:00Z", "end": "2026-01-31T11:00:00Z", "kwh": COUNTER}`,
		"lines": `payment from DE4711081`,
	} {
		s.fill(s.CreateTopic(t, topic, 1), 1, 5*time.Minute, func(i int, _ time.Time) []byte {
			return []byte(strings.Replace(record, "COUNTER", fmt.Sprint(i+i/250*4711081000), 1))
		})
	}
	s.produce(&kgo.Record{Topic: s.CreateTopic(t, "keyed", 1), Key: []byte{0xff, 0x47, 0x11, 0x08, 0x10}, Value: []byte(`{"kwh": 1}`)})
	s.produce(&kgo.Record{Topic: s.CreateTopic(t, "named", 1), Key: []byte(`{"id": "DE4711081"}`), Value: []byte(`{"kwh": 1}`)})
	rare := s.CreateTopic(t, "rare", 1)
	for day := range 6 {
		at := time.Now().AddDate(0, 0, day-6)
		value := fmt.Appendf(nil, `{"t": %d, "account": "DE%d", "x": 4711081}`, at.Unix(), min(day, 1))
		s.produce(&kgo.Record{Topic: rare, Timestamp: at, Value: value})
	}
	table := s.spec("account,rate\nother,1\n")
	const orders = "source: {topics: MY-orders, format: json, "
	cases := map[string]struct{ pipeline, code, instead string }{
		"unreadable": {orders + "fields: account}, operations: sum", "only-bad-records", "offset 100 of topic MY-orders, partition 0: the fault is in field account"},
		"unit":       {orders + "time: {field: number, unit: s}}, operations: sum", "wrong-time-unit", "field number"},
		"conversion": {orders + "}, aggregates: {total: sum(number(account))}", "strings-unread", "cannot read a value (offset 0 of"},
		"series":     {orders + "}, group_by: account, aggregates: {used: increase(kwh)}", "counter-jump", "kwh shows a problem"},
		"having":     {orders + "}, group_by: account, operations: count, having: account > 1", "result-name-unusable", "only other values so far."},
		"lookup": {
			orders + "lookup: {rates: {file: " + table + ", key: account}}}, aggregates: {total: sum(kwh * rates.rate)}",
			"lookup-misses", "by their account",
		},
		"unmatched": {
			orders + "lookup: {rates: {file: " + table + ", key: account}}}, aggregates: {total: 'sum(kwh * (rates.rate ?? 1))'}",
			"lookup-unmatched", "by their account",
		},
		"condition": {orders + "where: account}, operations: count", "field-not-seen", "field account is"},
		"array":     {orders + "}, aggregates: {total: 'sum(account[*])'}", "field-not-seen", "field account is not an array"},
		"elements":  {orders + "fields: ['number[:]']}, operations: sum", "field-not-seen", "field number is a number"},
		"keyfield":  {"source: {topics: MY-named, format: json}, aggregates: {total: sum($key.id)}", "field-not-seen", "field $key.id is"},
		"standby":   {orders + "fields: account}, operations: sum", "standing-by", "the fault is in field account"},
		"spans": {
			"source: {topics: MY-keyed, format: json}, window: {from: {topic: MY-orders, format: json}, start: start, end: end, keep: account}, operations: count",
			"spans-lost", "(for example: offset 299 of partition 0)",
		},
		"changed": {orders + "}, aggregates: {v: last(number) / 1e9}", "values-changed", "other values of v"},
		"lapse": {
			"source: {topics: MY-rare, format: json, time: t}, group_by: account, window: {size: 1d, empty: true}, aggregates: {level: integral(x)}",
			"held-value-lapsed", "A series had no sample",
		},
		"key": {"source: {topics: MY-keyed, format: json}, group_by: $key, operations: count", "keys-undecoded", "one is not a string"},
		"line": {
			`source: {topics: MY-lines, format: text, derive: {user: 'extract(value, "user (.+)")'}}, group_by: user, operations: count`,
			"field-not-seen", "such as that at offset 299 of topic MY-lines, partition 0",
		},
	}
	specOf := func(name, pipeline string) string {
		if !strings.Contains(pipeline, "window:") {
			pipeline += ", window: 1s"
		}
		return s.spec(fmt.Sprintf("pipelines: {MY-%s: {sink: MY-%[1]s-out, %s}}", name, pipeline))
	}
	s.must("run", "--until-end", "-f", specOf("standby", orders+"fields: kwh}, operations: sum"))
	bases := map[string]string{"changed": orders + "}, aggregates: {v: last(kwh)}"}
	for name, c := range cases {
		args := []string{"plan", "-f", specOf(name, c.pipeline)}
		if base := bases[name]; base != "" {
			args = append(args, "--base", specOf(name, base))
		}
		if o := s.run(args...); !strings.Contains(o.stdout, planted) {
			t.Errorf("%s: the text for a terminal does not show the value:\n%s%s", name, o.stdout, o.stderr)
		}
		for _, format := range []string{"markdown", "github", "json"} {
			o := s.run(append(args, "--format", format)...)
			text := strings.Join(strings.Fields(o.stdout+o.stderr), " ")
			instead := strings.ReplaceAll(c.instead, "MY-", s.Prefix)
			if strings.Contains(text, planted) || !strings.Contains(text, c.code) || !strings.Contains(text, instead) {
				t.Errorf("%s as %s: want %s with %q, and no value:\n%s%s", name, format, c.code, instead, o.stdout, o.stderr)
			}
		}
	}
}
