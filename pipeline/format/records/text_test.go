package records

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/twmb/franz-go/pkg/kgo"
)

const withStatus = `format: text, derive: {status: 'number(extract(value, "status=([0-9]+)"))'}`

func TestPartOfTextVanishes(t *testing.T) {
	for name, where := range map[string]string{"in an aggregate": "", "in where": ", where: status >= 500"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newTraffic(t, withStatus+where, countErrors)
				f.quiet(2*time.Minute, "GET /a status=200", "GET /b status=503")
				f.alarm("Derived field status was in nearly every record", "GET /a code=200", "GET /b code=503")
				f.send(10*time.Second, "GET /a status=200")
				f.quiet(time.Minute, "GET /a status=200")
			})
		})
	}
}

func TestRareOrOptionalPartOfTextIsQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rare := newTraffic(t, withStatus, countErrors)
		rare.quiet(2*time.Minute, "GET /a status=200", "cron ran")
		rare.quiet(3*time.Minute, "cron ran")

		optional := newTraffic(t, withStatus, "aggregates: {n: 'count_if((status ?? 0) >= 500)'}")
		optional.quiet(2*time.Minute, "GET /a status=200")
		optional.quiet(3*time.Minute, "cron ran")
	})
}

// decodeText returns the batch of one record.
func decodeText(t *testing.T, f *traffic, value string, timestamp time.Time) stream.Batch {
	t.Helper()
	var rows Buffer
	rows.Reserve(1)
	record := &kgo.Record{Topic: "t", Timestamp: timestamp, Value: []byte(value)}
	if err := f.serde.Decode(t.Context(), f.to, []*kgo.Record{record}, &rows); err != nil {
		t.Fatal(err)
	}
	return rows.Batches[0]
}

func TestTextOfRecord(t *testing.T) {
	f := newTraffic(t, "format: text", "aggregates: {n: sum(len(value))}")
	for value, want := range map[string]string{
		"a b\n":                                "a b",
		"\ufeff a\t\r\n\x00":                   " a\t",
		"a\n\tb\n":                             "a\n\tb",
		"caf\xe9":                              `caf\xe9`,
		"":                                     "tombstone",
		" \r\n":                                "left out",
		"\x00\x00\x00\x00\x01a":                "bad",
		"a\x00b\x00":                           "bad",
		"\xff\xfea\x00":                        "bad",
		strings.Repeat("a", format.MaxValue):   strings.Repeat("a", format.MaxValue),
		strings.Repeat("a", format.MaxValue+1): "bad",
	} {
		got := "bad"
		switch b := decodeText(t, f, value, time.Unix(1e9, 0)); {
		case len(b.Offsets) == 1:
			got = string(b.Texts[0][0])
		case len(b.Tombstones) == 1:
			got = "tombstone"
		case b.Bad[0].LeftOut:
			got = "left out"
		}
		if got != want {
			t.Errorf("%.30q: got %.30q, want %.30q", value, got, want)
		}
	}
}

// Every back end, and every way to derive the event time, takes the year from the record alone.
func TestYearComesFromTimestamp(t *testing.T) {
	newYear := time.Date(2011, time.January, 1, 0, 0, 0, 0, time.UTC)
	for _, at := range []string{"epoch(value)", "trim(value)"} {
		for _, vm := range []bool{false, true} {
			f := newTraffic(t, "format: text, time: at, derive: {at: "+at+"}", "aggregates: {n: count()}")
			plan, err := planner.Compile(f.serde.plan.Spec, planner.Options{VM: vm})
			if err != nil {
				t.Fatal(err)
			}
			f.serde = New(plan, f.serde.source, nil, slog.New(slog.DiscardHandler))
			for line, want := range map[string]time.Time{"Dec 31 23:59:59": newYear.Add(-time.Second), "Jan  1 00:00:00": newYear} {
				for _, timestamp := range []time.Time{newYear.Add(-time.Hour), newYear.Add(time.Hour)} {
					if b := decodeText(t, f, line, timestamp); len(b.Times) != 1 || b.Times[0] != want.UnixNano() {
						t.Errorf("%s of %q at %v: got %v, %+v", at, line, timestamp, b.Times, b.Bad)
					}
				}
				if b := decodeText(t, f, line, time.UnixMilli(-1)); len(b.Bad) != 1 || !strings.Contains(b.Bad[0].Reason, "has no year") {
					t.Errorf("%s of %q without a timestamp: got %v, %+v", at, line, b.Times, b.Bad)
				}
			}
		}
	}
}

// operations apply to the text of a record only if derive does not take that text apart.
func TestNumberInLogAddsNoField(t *testing.T) {
	for source, want := range map[string]bool{"format: text": true, withStatus: false} {
		b := decodeText(t, newTraffic(t, source, "operations: mean"), "404", time.Unix(1e9, 0))
		if got := slices.ContainsFunc(b.Fields, func(f stream.Field) bool { return f.Path == "value" }); got != want {
			t.Errorf("%s: got the fields %+v", source, b.Fields)
		}
	}
}
