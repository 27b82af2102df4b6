package avro

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// dirtyBatch returns a batch of one row in which every slot has an old value.
func dirtyBatch(columns []stream.Column) *stream.Batch {
	b := newBatch(columns, 1)
	for slot := range b.Numbers {
		b.Numbers[slot][0], b.Texts[slot][0] = 7, []byte("before")
	}
	return b
}

// TestOptional checks that an optional column is missing if the schema has nothing
// for it. Other columns are read as usual, also those of the same fields.
func TestOptional(t *testing.T) {
	missing := []stream.Column{
		{Path: "host", Form: stream.Number},         // a string
		{Path: "price", Form: stream.Number},        // a decimal, which is not aggregated by default
		{Path: "day", Form: stream.Number},          // a date
		{Path: "wave", Form: stream.Number},         // an array
		{Path: "wave[1]", Form: stream.Number},      // a record
		{Path: "wave.x", Form: stream.Number},       // a field of an array
		{Path: "wave[1][0]", Form: stream.Number},   // an element of a record
		{Path: "wave[1].x.y", Form: stream.Number},  // a field of a number
		{Path: "at[0]", Form: stream.Number},        // an element of a number
		{Path: "at.x", Form: stream.Text},           // a field of a number
		{Path: "index", Form: stream.Boolean},       // a number
		{Path: "at", Form: stream.Text},             // a number
		{Path: "wave[0]", Form: stream.Key},         // a record
		{Path: "gone", Form: stream.Key},            // nothing
		{Path: "gone[0].x", Form: stream.Number},    // nothing
		{Path: "gone.x", Form: stream.Number},       // nothing, though gone[0] is wanted
		{Path: "wave[1].gone.x", Form: stream.Text}, // nothing
	}
	present := []stream.Column{
		{Path: "at"}, {Path: "wave[1].x"}, {Path: "host", Form: stream.Text}, {Path: "index", Form: stream.Key}, {Path: "price", Form: stream.Key},
	}
	columns := append(missing, present...)
	for i := range columns {
		columns[i].Slot, columns[i].Optional = i, true
	}
	b := dirtyBatch(columns)
	if err := mustCompile(t, mustParse(t, everyForm), columns...).Decode(everyBody("dome", 7), 0, b); err != nil {
		t.Fatal(err)
	}
	for i, c := range columns {
		number := c.Form == stream.Number || c.Form == stream.Boolean
		gone := !number && b.Texts[i][0] == nil || number && b.Numbers[i][0] != b.Numbers[i][0]
		if want := i < len(missing); gone != want {
			t.Errorf("%s in form %d is missing: %v", c.Path, c.Form, gone)
		}
	}
}

// TestOptionalOfTwoRecords checks that every record of a union must fit the form.
// Whether a column is missing does not depend on the record that a value happens to
// have.
func TestOptionalOfTwoRecords(t *testing.T) {
	s := mustParse(t, twoRecords)
	columns := []stream.Column{
		{Path: "u.y", Form: stream.Text, Optional: true}, {Path: "u.b.c", Slot: 1, Optional: true}, {Path: "u.x", Slot: 2, Optional: true},
	}
	d := mustCompile(t, s, columns...)
	for _, body := range [][]byte{{2, 14, 4, 'h', 'i', 0}, append(appendDouble([]byte{4, 0}, 7), 1, 0)} {
		b := dirtyBatch(columns)
		if err := d.Decode(body, 0, b); err != nil {
			t.Fatal(err)
		}
		if b.Texts[0][0] != nil || b.Numbers[1][0] == b.Numbers[1][0] || b.Numbers[2][0] != 7 {
			t.Errorf("columns are %q %v", b.Texts[0], b.Numbers)
		}
	}
}

// TestOptionalErrors checks that a column that no schema could fit is refused, and
// that every record is refused if its schema has no time.
func TestOptionalErrors(t *testing.T) {
	s := mustParse(t, everyForm)
	for _, c := range []struct {
		column stream.Column
		want   string
	}{
		{stream.Column{Path: "wave["}, `field "wave[" is not a path such as a, a.b, wave[3] or wave[3].x`},
		{stream.Column{Path: "wave[*][*]"}, "field wave[*][*]: a path can have [*] only once"},
		{stream.Column{Path: "at", Form: stream.Time, Unit: "min"}, `field at: "min" is not a unit of time`},
		{stream.Column{Path: "kind", Form: stream.Time, Unit: "s"}, "field kind: the event time is missing"},
		{stream.Column{Path: "at.x", Form: stream.Time, Unit: "s"}, "field at.x: the event time is missing"},
		{stream.Column{Path: "at", Form: stream.Time, Unit: "s"}, ""},
	} {
		c.column.Optional = true
		if _, err := decodeRow(s, []stream.Column{c.column}, everyBody("dome", 7)); errorText(err) != c.want {
			t.Errorf("error is %v, want %s", err, c.want)
		}
	}
	if _, err := Compile(mustParse(t, `"int"`), []stream.Column{{Path: "x", Optional: true}}); errorText(err) != "the schema is of type int, not a record" {
		t.Errorf("error is %v", err)
	}
}
