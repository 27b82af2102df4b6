package kafka_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

const debeziumSums = `
pipelines:
  p:
    source: {topics: mount, format: json%s}
    window: 1s
    operations: sum
    min_sample_size: 1
`

// Debezium writes a deletion as a change without a new row, and a tombstone after it. Neither is a bad
// record, whether within leads to the row or a condition leaves deletions out.
func TestDeletions(t *testing.T) {
	records := []string{
		`{"payload":{"before":null,"after":{"level":1,"at":"2023-11-14T22:13Z"},"op":"c"}}`,
		`{"payload":{"before":{"level":1,"at":"2023-11-14T22:13Z"},"after":null,"op":"d"}}`, "",
		`{"payload":{"before":null,"after":{"level":5,"at":"2023-11-14T22:13:00.5Z"},"op":"c"}}`,
	}
	for name, more := range map[string]string{
		"within":    ", within: payload.after, time: at",
		"condition": `, where: "payload.op != 'd'", time: payload.after.at, fields: payload.after.level, map: {payload.after.level: level}`,
	} {
		t.Run(name, func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"mount": 1})
			w.PutTexts("mount", 0, world.Epoch, records...)
			sum, err := program.RunPlain(w, fmt.Sprintf(debeziumSums, more), true)
			if err != nil || sum.Aggregated != 2 || sum.Filtered != 1 || sum.Other != 1 || sum.Bad != 0 {
				t.Errorf("counts %+v, %v; want 2 aggregated, a deletion left out, and a tombstone", sum, err)
			}
			const want = `mount {"time":1699999980.5,"window_size":1,"count":2,"sum_level":6}`
			if got := w.Texts("mount-aggregated"); len(got) != 1 || got[0] != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
		})
	}
}

// A tombstone in a topic of Avro is no bad record either.
func TestAvroTombstone(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	w.Put("mount", 0, "", world.Epoch, world.Fields{"value0": 1.0})
	if err := w.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "mount", Key: []byte("a"), Timestamp: world.Epoch}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := program.RunSpec(w, "pipelines: {p: {source: {topics: mount, fields: value0}, window: 1s, operations: sum, min_sample_size: 1}}", 1); err != nil {
		t.Fatal(err)
	}
	w.WantLines("mount-aggregated", `mount {"count":1,"sum_value0":1,"time":0.5}`)
	w.WantLines("p-dead-letter", "")
}

// A record can hold several objects. Each counts, and the record is bad if one of them is.
func TestSeveralObjects(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	w.PutTexts("mount", 0, world.Epoch,
		`[{"x":1,"dev":"a"},{"x":2,"dev":"b"},{"x":4,"dev":"a"}]`, `{"x":8,"dev":"a"}`, "{\"x\":16,\"dev\":\"b\"}\n{\"x\":32,\"dev\":\"b\"}\n", `[]`,
		`[{"x":64,"dev":"a"},{"x":"N/A","dev":"b"}]`)
	sum, err := program.RunPlain(w, fmt.Sprintf(debeziumSums, ", fields: x")+"    group_by: dev\n", true)
	if err != nil || sum.Aggregated != 6 || sum.Further != 4 || sum.Filtered != 1 || sum.Bad != 2 || sum.Records().Bad != 1 || sum.Offsets() != 5 {
		t.Errorf("counts %+v, %v; want 6 rows aggregated, 1 left out and the 2 of a bad record, in 5 records", sum, err)
	}
	want := []string{`["a"] {"time":1700000000.5,"window_size":1,"count":3,"dev":"a","sum_x":13}`, `["b"] {"time":1700000000.5,"window_size":1,"count":3,"dev":"b","sum_x":50}`}
	if got := w.Texts("mount-aggregated"); strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// Instruments stamp in TAI, in Julian days, or in two fields. A derived field makes event time of it.
func TestTimeOfDerivedField(t *testing.T) {
	for record, derive := range map[string]string{
		`{"x":1,"tai":1700000037.25}`:                      "tai - 37",
		`{"x":1,"jd":2460263.4259288195}`:                  "(jd - 2440587.5) * 86400",
		`{"x":1,"sec":1700000000,"nsec":250000000}`:        "sec + nsec / 1e9",
		`{"x":1,"day":"2023-11-14","clock":"22:13:20.25"}`: "day + 'T' + clock",
	} {
		w := world.New(t, 1, map[string]int32{"mount": 1})
		w.PutTexts("mount", 0, world.Epoch.Add(time.Minute), record, `{"x":1}`)
		sum, err := program.RunPlain(w, fmt.Sprintf(debeziumSums, fmt.Sprintf(`, fields: x, derive: {utc: "%s"}, time: utc`, derive)), true)
		if err != nil || sum.Aggregated != 1 || sum.Bad != 1 {
			t.Errorf("%s: counts %+v, %v; want 1 aggregated, and 1 without a time", derive, sum, err)
		}
		const want = `mount {"time":1700000000.5,"window_size":1,"count":1,"sum_x":1}`
		if got := w.Texts("mount-aggregated"); len(got) != 1 || got[0] != want {
			t.Errorf("%s: got  %s\nwant %s", derive, got, want)
		}
	}
}

// A dead letter holds the whole record. So a record has one, however many of its objects are late or
// refused.
func TestOneDeadLetterForSeveralObjects(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	for round := range 2 { // the second record is late
		w.PutTexts("mount", 0, world.Epoch, `[{"x":1,"dev":"a"},{"x":2,"dev":"b"},{"x":4,"dev":"c"}]`, `{"x":0}`)
		if _, err := program.RunPlain(w, fmt.Sprintf(debeziumSums, ", where: x > 0")+"    group_by: dev\n    max_groups: 1\n    late: dead_letter\n", true); err != nil {
			t.Fatal(err)
		}
		if got := w.Texts("p-dead-letter"); len(got) != round+1 {
			t.Errorf("got %d dead letters of %d records", len(got), round+1)
		}
	}
}

// A field that joins in the middle of a record is missing in the objects before.
func TestFieldJoinsAmongSeveralObjects(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	w.PutTexts("mount", 0, world.Epoch, `{"x":1}`, `[{"x":2},{"y":3},{"x":4,"z":5}]`, `{"y":6}`)
	if _, err := program.RunPlain(w, strings.Replace(fmt.Sprintf(debeziumSums, ""), "sum", "min", 1), true); err != nil {
		t.Fatal(err)
	}
	const want = `mount {"time":1700000000.5,"window_size":1,"count":5,"min_x":1,"min_y":3,"min_z":5}`
	if got := w.Texts("mount-aggregated"); len(got) != 1 || got[0] != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// Debezium's timestamps state their unit. A spec may state it too, also for a choice between two of them.
func TestTimestampsOfDebezium(t *testing.T) {
	const micros = `{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`
	for _, source := range []string{
		"time: created", "time: {field: created, unit: us}",
		`derive: {at: "updated ?? created"}, time: at`, `derive: {at: "updated ?? created"}, time: {field: at, unit: us}`,
	} {
		w := world.NewBare(t, "mount")
		id := w.Register(world.Record(`{"name":"x","type":"int"},{"name":"updated","type":["null",`+micros+`]},{"name":"created","type":`+micros+`}`), "mount")
		w.PutRaw(nil, binary.AppendVarint(world.Framed(id, 2, 0), world.Epoch.UnixMicro()-1))
		if err := program.RunSpec(w, fmt.Sprintf(world.MeansOf, ", "+source), 1); err != nil {
			t.Fatal(source, err)
		}
		w.WantLines("mount-aggregated", `mount {"count":1,"mean_x":1,"time":-0.5}`)
	}
}
