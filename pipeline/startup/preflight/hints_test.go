package preflight

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/format"
)

func TestSuggestedNamesFitTheirPlace(t *testing.T) {
	const order = `{"n":1,"items":[{"qty":2,"parts":[{"mass":1}]},{"qty":1}],"a":[{"b":1}],"wave":[1,2],"readings":{"rel-hum":4},"dew point":3}`
	const onlyFirst = "? [0] is only the first element"
	for _, c := range []struct{ source, rest, want string }{
		{rest: "aggregates: {x: 'sum(items.qty)'}", want: "did you mean items[*].qty?)"},
		{rest: "aggregates: {x: 'sum(items.qty ?? 0)'}", want: "did you mean items[*].qty?)"},
		{rest: "aggregates: {x: 'count(items.qty)'}", want: "did you mean items[*].qty?)"},
		{rest: "aggregates: {x: 'sum(a.b)'}", want: "did you mean a[*].b?)"},
		{rest: "aggregates: {x: 'sum(items[*].qyt)'}", want: "did you mean items[*].qty?)"},
		{rest: "aggregates: {x: 'sum(items[1].qyt)'}", want: "did you mean items[1].qty?)"},
		{rest: "aggregates: {x: 'sum(waev)'}", want: "did you mean wave[*]?)"},
		{rest: "aggregates: {x: 'sum(a)'}", want: "such as `a[*].b`"},
		{rest: "aggregates: {x: 'sum(items.parts.mass)'}", want: "(it is in an array within another one; to read all its elements, set within to items,"},
		{source: "derive: {q: items.qty * 2}", rest: "aggregates: {x: sum(q)}", want: "did you mean items[0].qty" + onlyFirst},
		{rest: "group_by: items.qty, aggregates: {x: sum(n)}", want: "did you mean items[0].qty" + onlyFirst},
		{rest: "aggregates: {x: 'sum(items.qty ?? items[0].qty)'}"}, // Some producers write a single item without its array.

		{rest: "aggregates: {x: 'mean(readings.rel_hum)'}", want: `did you mean readings["rel-hum"]?`},
		{rest: "aggregates: {x: 'mean(dew_point)'}", want: `did you mean $record["dew point"]?`},
		{rest: "aggregates: {x: 'mean(readings)'}", want: "such as `readings[\"rel-hum\"]`"},
		{source: "derive: {h: readings.rel_hum * 2}", rest: "aggregates: {x: sum(h)}", want: `did you mean readings["rel-hum"]?`},
		{rest: "group_by: readings.rel_hum, aggregates: {x: sum(n)}", want: "did you mean readings.rel-hum?"},
		{source: "map: {readings.rel-hum: humidity}", rest: "aggregates: {x: 'mean(readings.rel_hum)'}", want: "did you mean humidity?"},
	} {
		t.Run(c.source+c.rest, func(t *testing.T) {
			checkWarnings(t, "format: json, "+c.source, c.rest, brokersInMemory{record: order}, c.want)
		})
	}
}

// An aggregate reads one array with [*], so within has to be the array around it, named from the record.
func TestSuggestedWithinIsTheWholePath(t *testing.T) {
	nested := brokersInMemory{record: `{"a":[{"n":1,"b":[{"c":[{"m":1},{"m":2}]}]}]}`}
	checkWarnings(t, "format: json", "aggregates: {x: 'sum(a.b.c.m)'}", nested, "set within to a.b,")
	checkWarnings(t, "format: json, within: a", "aggregates: {x: 'sum(b.c.m)'}", nested, "set within to a.b,")
}

// Neither within nor [*] reaches all elements of a key's nested arrays, so any suggestion would leave some out.
func TestNoSuggestionForNestedArraysInKeys(t *testing.T) {
	nested := brokersInMemory{record: `{"n":1}`, key: `{"a":[{"b":[{"m":1},{"m":2}]}]}`}
	checkWarnings(t, "format: json", "aggregates: {x: 'sum($key.a.b.m)'}", nested, "the keys have no field a.b.m. Check")
}

func TestSuggestedNamesInOtherFormats(t *testing.T) {
	const order = `{"type":"record","name":"Order","fields":[{"name":"items","type":{"type":"array","items":
		{"type":"record","name":"Item","fields":[{"name":"qty","type":"int"}]}}}]}`
	empty := brokersInMemory{record: string(format.AppendHeader(nil, 1)) + "\x00"}
	checkWarnings(t, "", "aggregates: {x: 'sum(items.qty)'}", empty, "did you mean items[*].qty?", order)
	checkWarnings(t, "", "aggregates: {x: 'sum(items[*].qyt)'}", empty, "did you mean items[*].qty?", order)

	line := brokersInMemory{record: "cpu,host-name=a load=1"}
	checkWarnings(t, "format: influx", "aggregates: {x: 'count_distinct(tags.host_name)'}", line, `did you mean tags["host-name"]?`)
}
