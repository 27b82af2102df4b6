package records

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestBufferOfLargeRecords fills a buffer as a reader does, with records of 1,500 rows.
func TestBufferOfLargeRecords(t *testing.T) {
	w := watch(t, func(*spec.Pipeline) {})
	var rows Buffer
	fill := func(batches int) {
		rows.Reset()
		rows.Reserve(100)
		for i := range batches {
			r := &kgo.Record{Topic: "a", Timestamp: time.Unix(1_700_000_000, 0), Value: []byte(strings.Repeat(fmt.Sprintf("{\"w\":%d}\n", i), 1500))}
			if err := w.serde.Decode(t.Context(), stream.Partition{Topic: "a"}, []*kgo.Record{r}, &rows); err != nil {
				t.Fatal(err)
			}
		}
		for i, b := range rows.Batches {
			if w := b.Numbers[b.Fields[0].Slot]; len(w) != 1500 || w[0] != float64(i) || w[1499] != float64(i) {
				t.Fatalf("batch %d has %d rows, from %v to %v", i, len(w), w[0], w[len(w)-1])
			}
		}
	}
	for batches, room := range []int{100, 2, 1, 0, 0} {
		if fill(batches); rows.Room() != room {
			t.Errorf("after %d batches there is room for %d records, want %d", batches, rows.Room(), room)
		}
	}
	fill(3)
	first := &rows.Batches[0].Offsets[0]
	if fill(3); first != &rows.Batches[0].Offsets[0] {
		t.Error("the columns are not used again")
	}
}

// recordsOf returns chunkRows records of the topic t, which take their values in turn.
func recordsOf(values ...[]byte) []*kgo.Record {
	all := make([]*kgo.Record, chunkRows)
	for i := range all {
		all[i] = &kgo.Record{Topic: "t", Offset: int64(i), Timestamp: time.Unix(17e8, 0), Value: values[i%len(values)]}
	}
	return all
}

// objects returns a value with so many JSON objects, each of which has so many numbers.
func objects(rows, fields int) []byte {
	var members []string
	for i := range fields {
		members = append(members, fmt.Sprintf(`"f%d":1.5`, i))
	}
	return []byte(strings.Repeat("{"+strings.Join(members, ",")+"}\n", rows))
}

// fillLikeAReader resets a buffer, and decodes as many of the next records into it as fit. It returns their number.
func fillLikeAReader(t *testing.T, d *Decoder, next []*kgo.Record, to *Buffer) (n int) {
	t.Helper()
	to.Reset()
	to.Reserve(len(next))
	for to.Room() > 0 && n < len(next) {
		fitting := d.Fitting(next[n:], to)
		if err := d.Decode(t.Context(), stream.Partition{Topic: "t"}, next[n:n+fitting], to); err != nil {
			t.Fatal(err)
		}
		n += fitting
	}
	return n
}

func TestWideRecordsFillABufferSooner(t *testing.T) {
	numbers := func(n int) string { return `{"a":[` + strings.Repeat("1.25,", n-1) + "1.25]}" }
	for _, c := range []struct {
		fields      string
		values      int
		least, most int
	}{
		{`"a[0:10]"`, 10, chunkRows, chunkRows},
		{`"a[0:1000]"`, 1000, 100, 200},
		{`"a[:]"`, 1000, 100, 200},
		{`"a[*]"`, 140_000, 1, 1},
	} {
		d := selecting(t, "format: json, fields: "+c.fields).NewDecoder()
		var rows Buffer
		first := &kgo.Record{Topic: "t", Timestamp: time.Unix(17e8, 0), Value: []byte(numbers(c.values))}
		if err := d.Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{first}, &rows); err != nil { // Its fields join.
			t.Fatal(err)
		}
		n := fillLikeAReader(t, d, recordsOf(first.Value), &rows)
		if held := 8*cap(rows.numbers.taken) + cap(rows.arena); n < c.least || n > c.most || held > 2*chunkBytes {
			t.Errorf("%s: %d records take %d bytes, want %d to %d records", c.fields, n, held, c.least, c.most)
		}
	}
}

// Tombstones and bad records fill no row but take its memory, and nothing is known of new fields before their first batch.
func TestBufferKeepsNoMemoryOfUnusualRecords(t *testing.T) {
	wide := objects(1, 300)
	d := selecting(t, "format: json").NewDecoder()
	var rows Buffer
	fillLikeAReader(t, d, recordsOf(objects(1, 1)), &rows)
	fillLikeAReader(t, d, recordsOf(wide), &rows)
	for _, value := range [][]byte{wide, nil, []byte("{x")} {
		n := fillLikeAReader(t, d, recordsOf(value), &rows)
		if rows.Reset(); n > 500 || 8*cap(rows.numbers.taken) > 2*chunkBytes {
			t.Errorf("%d records of %.8q leave memory for %d numbers", n, value, cap(rows.numbers.taken))
		}
	}
}

// A batch that outgrows its columns has to copy them, and leaves the first ones unused.
func TestBufferExpectsTheRowsOfTheLastRecords(t *testing.T) {
	for name, c := range map[string]struct {
		rows   []int
		fields int
	}{
		"ten narrow rows":      {[]int{10}, 1},
		"ten wide rows":        {[]int{10}, 100},
		"no whole average":     {[]int{2, 2, 1}, 100},
		"a few more next time": {[]int{10, 10, 10, 11}, 100},
	} {
		var values [][]byte
		for _, rows := range c.rows {
			values = append(values, objects(rows, c.fields))
		}
		d := selecting(t, "format: json").NewDecoder()
		var rows Buffer
		for chunk := range 3 {
			fillLikeAReader(t, d, recordsOf(values...), &rows)
			if rows.schemas.total > rows.taken*3/2 || rows.bytes > 2*chunkBytes {
				t.Errorf("%s: the %d rows of chunk %d have taken the memory of %d, in %d bytes", name, rows.taken, chunk, rows.schemas.total, rows.bytes)
			}
		}
	}
}

// The last chunk of a poll is short, and so is the last batch of a backfill's fetch.
func TestSteadyLoadsKeepTheirBuffer(t *testing.T) {
	d := selecting(t, "format: json").NewDecoder()
	all := recordsOf(objects(1, 400))
	var rows Buffer
	var first *float64
	for round, n := range []int{1024, 1024, 300, 1024} {
		rows.Reset()
		if err := d.Decode(t.Context(), stream.Partition{Topic: "t"}, all[:n], &rows); err != nil {
			t.Fatal(err)
		}
		if at := &rows.Batches[0].Numbers[0][0]; round == 1 {
			first = at
		} else if round > 1 && at != first {
			t.Errorf("round %d has new columns", round)
		}
	}
}
