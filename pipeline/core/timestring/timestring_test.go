package timestring

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// An empty want means that the text is refused.
func TestSpellingsOfTimes(t *testing.T) {
	for text, want := range map[string]string{
		"2025-12-17 20:34:05 UTC +0100":         "2025-12-17T19:34:05Z",
		"2025-12-17 20:34:05 GMT +01:00":        "2025-12-17T19:34:05Z",
		"2025-12-17 20:34:05 GMT+1":             "2025-12-17T19:34:05Z",
		"2025-12-17 20:34:05 GMT+5:30":          "2025-12-17T15:04:05Z",
		"2025-12-17 22:34:05 +0300 +03":         "2025-12-17T19:34:05Z",
		"2025/12/17 19:34:05":                   "2025-12-17T19:34:05Z",
		"2025-12-17 7:34:05 PM":                 "2025-12-17T19:34:05Z",
		"2025-12-17 12:34:05 AM +01:00":         "2025-12-16T23:34:05Z",
		"2025-12-17 7:34:05\u202fPM":            "2025-12-17T19:34:05Z",
		"2025-12-17 7:34\u00a0AM +01:00":        "2025-12-17T06:34:00Z",
		"Dec 17, 2025, 7:34:05\u202fPM":         "2025-12-17T19:34:05Z",
		"2025-12-17+01:00":                      "2025-12-16T23:00:00Z",
		"2025-12-17Z":                           "2025-12-17T00:00:00Z",
		"2017-01-01T05:29:60+05:30":             "2017-01-01T00:00:00Z",
		"December 17, 2025 at 7:34 PM UTC":      "2025-12-17T19:34:00Z",
		"2025-12-17T20:34:05Z+0100":             "",
		"2025-12-17T20:34:05Z CET":              "",
		"2025-12-17 19:34:05 PM":                "",
		"2025-12-17-19:34":                      "",
		"17/Dec/2025:20:34:05 +0100":            "2025-12-17T19:34:05Z",
		"[17/Dec/2025:14:34:05 -0500]":          "2025-12-17T19:34:05Z",
		"17/Dec/2025:19:34:05.250":              "2025-12-17T19:34:05.25Z",
		"[17/Dec/2025 19:34:05]":                "2025-12-17T19:34:05Z",
		"[Wed Dec 17 19:34:05.250000 2025]":     "2025-12-17T19:34:05.25Z",
		"[2025-12-17 19:34:05,250]":             "2025-12-17T19:34:05.25Z",
		"7/Dec/2025:19:34:05 +0000":             "2025-12-07T19:34:05Z",
		"7 Dec 2025 20:34 +0100 (CET)":          "2025-12-07T19:34:00Z",
		"17-DEC-2025":                           "2025-12-17T00:00:00Z",
		"Dec 17, 2025":                          "2025-12-17T00:00:00Z",
		"17-DEC-2025 08.34.05.250000 PM +01:00": "2025-12-17T19:34:05.25Z",
		"17-Dec-2025 19:34:05.250":              "2025-12-17T19:34:05.25Z",
		"Wed, 17-Dec-2025 19:34:05 GMT":         "2025-12-17T19:34:05Z",
		"2025-Dec-17 19:34:05":                  "2025-12-17T19:34:05Z",
		"2025 Dec 17 19:34:05":                  "2025-12-17T19:34:05Z",
		"2025-12-17 19:34:05+00":                "2025-12-17T19:34:05Z",
		"17-DEC-25 07.34.05 PM":                 "",
		"Dec 17 19:34:05":                       "",
		"12/11/2025:19:34:05 +0000":             "",
		"12.11.25 Dec 2025":                     "",
		"31/Nov/2025:19:34:05 +0000":            "",
		"17/Dec/2025:19:34:05 CET":              "",
		"17/Dec-2025:19:34:05":                  "",
		"[17/Dec/2025:19:34:05 +0000":           "",
		"2025/12-17":                            "",
	} {
		got := ""
		if ns, err := Parse([]byte(text)); err == nil {
			got = time.Unix(0, ns).UTC().Format(time.RFC3339Nano)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestParseTime(t *testing.T) {
	for text, want := range map[string]string{
		"1970-01-01T00:00:00Z":                 "0",
		"1970-01-01 00:00:00":                  "0",
		"2023-11-14T22:13:20.3Z":               "1700000000300000000",
		"2023-11-14t22:13:20.300000001z":       "1700000000300000001",
		"2023-11-15T00:13:20.3+02:00":          "1700000000300000000",
		"2023-11-14 16:43:20-05:30":            "1700000000000000000",
		"2024-02-29T00:00:00Z":                 "1709164800000000000",
		"1969-12-31T23:59:59.999999999Z":       "-1",
		"1823-11-12T00:00:00Z":                 "out of range",
		"2116-02-20T23:53:38.427387904Z":       "4611686018427387904",
		"2116-02-20T23:53:38.427387905Z":       "out of range",
		"9999-12-31T23:59:59Z":                 "out of range",
		"0000-01-01T00:00:00Z":                 "out of range",
		"2023-11-14T23:59:60Z":                 "1700006400000000000", // a leap second
		"2023-11-14T24:00:00Z":                 "1700006400000000000", // the end of the day
		"2023-11-14T22:13:20.1234567899Z":      "1700000000123456789",
		" 2023-11-14T22:13:20Z\n":              "1700000000000000000",
		"":                                     "no time",
		"yesterday":                            "no time",
		"2023-11":                              "no time",
		"2023-02-29T00:00:00Z":                 "no time",
		"1900-02-29T00:00:00Z":                 "no time",
		"2023-00-14T22:13:20Z":                 "no time",
		"2023-13-14T22:13:20Z":                 "no time",
		"2023-04-31T22:13:20Z":                 "no time",
		"2023-11-00T22:13:20Z":                 "no time",
		"2023-366":                             "no time",
		"2023-W53-1":                           "no time",
		"2023-W46-8":                           "no time",
		"2023-11-14T24:00:01Z":                 "no time",
		"2023-11-14T23:60:00Z":                 "no time",
		"2023-11-14T22:13:60Z":                 "no time",
		"2023-11-14T22:13:20.Z":                "no time",
		"2023-11-14T22:13:20+24:00":            "no time",
		"2023-11-14T22:13:20+02:60":            "no time",
		"2023-11-14T22:13:20Z.":                "no time",
		"2023-11-14T22:13:20Z later":           "no time",
		"2023-11-14_22:13:20Z":                 "no time",
		"+023-11-14T22:13:20Z":                 "no time",
		"2023-11-14T22:13:20\u0660":            "no time",
		"2023-11-14T22:13:20.1" + "Z" + "Z":    "no time",
		"11/14/2023 22:13:20":                  "no time", // a month or a day?
		"Tue, 31 Nov 2023 22:13:20 GMT":        "no time",
		"Tue, 14 Nov 2023 GMT":                 "no time",
		"14 14 Nov 2023 22:13:20":              "no time",
		"/Date(x)/":                            "no time",
		strings.Repeat("2023-11-14T22:13", 50): "no time",
	} {
		ns, err := Parse([]byte(text))
		got := fmt.Sprint(ns)
		if err == ErrRange {
			got = "out of range"
		} else if err != nil {
			got = "no time"
			if len(err.Error()) > 120 {
				t.Errorf("a long error: %v", err)
			}
		}
		if !strings.HasSuffix(want, got) {
			t.Errorf("%s is %s (%v), want %s", text, got, err, want)
		}
	}
}

// TestPrintedTimes reads one moment, 2025-12-17T19:34:05.25Z, and the whole minute before it, as
// standards and languages write them. The zone, if there is another, is an hour ahead of UTC.
func TestPrintedTimes(t *testing.T) {
	const minute = 1_766_000_040_000_000_000
	for by, texts := range map[string][]string{
		"ISO 8601": {
			"2025-12-17T19:34:05.25Z", "20251217T193405.25Z", "20251217T193405,25+0000", "2025-351T19:34:05.25", "2025351T193405.25Z", "2025-W51-3T19:34:05,25Z",
			"2025W513T193405.25", "2025-12-17T20:34:05.25+01", "2025-12-17T19:34Z", "20251217T1934Z", "2025-12-17T20:34+0100",
		},
		"Java": {
			"2025-12-17T19:34Z", "2025-12-17T20:34+01:00", "2025-12-17T20:34+01:00[Europe/Paris]", "2025-12-17T19:34Z[UTC]", "2025-12-17T19:34",
			"2025-12-17T20:34:05.250+01:00[Europe/Paris]", "2025-12-17T20:34:05.250+0100", "2025-12-17 19:34:05.25", "Wed Dec 17 19:34:00 UTC 2025",
			"Wed, 17 Dec 2025 20:34:00 +0100", "Dec 17, 2025, 7:34:00 PM", "Dec 17, 2025, 7:34:00\u202fPM",
		},
		"Python": {
			"2025-12-17 19:34:05.250000+00:00", "2025-12-17T20:34:05.250000+01:00", "2025-12-17 19:34:05,250", "2025-12-17 19:43:25.250000+00:09:20",
			"Wed Dec 17 19:34:00 2025", "Wed, 17 Dec 2025 19:34:00 GMT", "Wed, 17 Dec 2025 19:34:00 -0000",
		},
		"Go": {
			"2025-12-17T19:34:05.25Z", "2025-12-17 19:34:05.25 +0000 UTC", "2025-12-17 20:34:05.25 +0100 CET", "2025-12-17 19:34:05.25 +0000 UTC m=+0.000012",
			"2025-12-17 22:34:05.25 +0300 +03", "Wed Dec 17 19:34:00 UTC 2025", "Wed Dec 17 20:34:00 +0100 2025",
		},
		"C#": {
			"2025-12-17T19:34:05.2500000Z", "2025-12-17T20:34:05.2500000+01:00", "2025-12-17T19:34:05.25", "2025-12-17 19:34:00Z", "Wed, 17 Dec 2025 19:34:00 GMT",
			"/Date(1766000045250)/", "/Date(1766000045250+0100)/",
		},
		"others": { // databases, JavaScript, C
			"2025-12-17 20:34:05.25+01", "2025-12-17 19:34:05.25 UTC", "2025-12-17 20:34:05.25 +01:00", "Wed Dec 17 2025 20:34:00 GMT+0100 (Central European Standard Time)",
			"17 December 2025 19:34:05.25", "Wed Dec 17 19:34:00 2025\n",
		},
	} {
		for _, text := range texts {
			want := int64(minute)
			if strings.Contains(text, ".25") || strings.Contains(text, ",25") || strings.HasPrefix(text, "/") {
				want += 5_250_000_000
			}
			if ns, err := Parse([]byte(text)); err != nil || ns != want {
				t.Errorf("%s: %s is %d, %v; want %d", by, text, ns, err, want)
			}
		}
	}
	for text, want := range map[string]string{
		"2025-12-17 20:34:05 CET":      `"2025-12-17 20:34:05 CET" gives its time zone only by name, which can be ambiguous. Use an offset such as +01:00`,
		"Wed Dec 17 20:34:00 CET 2025": `"Wed Dec 17 20:34:00 CET 2025" gives its time zone only by name, which can be ambiguous. Use an offset such as +01:00`,
	} {
		if _, err := Parse([]byte(text)); fmt.Sprint(err) != want {
			t.Errorf("%s: error is %v", text, err)
		}
	}
}

// TestWeekDates compares the days of many years with the time package.
func TestWeekDates(t *testing.T) {
	for day := time.Date(1995, 1, 1, 0, 0, 0, 0, time.UTC); day.Year() < 2030; day = day.AddDate(0, 0, 1) {
		year, week := day.ISOWeek()
		for _, text := range []string{
			fmt.Sprintf("%d-W%02d-%d", year, week, (day.Weekday()+6)%7+1), fmt.Sprintf("%d%03d", day.Year(), day.YearDay()), day.Format("2006-01-02"),
		} {
			if ns, err := Parse([]byte(text)); err != nil || ns != day.UnixNano() {
				t.Fatalf("%s is %d, %v; want %v", text, ns, err, day)
			}
		}
	}
}

// BenchmarkParseTime reads the form that most records have.
func BenchmarkParseTime(b *testing.B) {
	text := []byte("2025-12-17T19:34:05.250Z")
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Parse(text); err != nil {
			b.Fatal(err)
		}
	}
}

// TestParseTimeRandom compares with the time package.
func TestParseTimeRandom(t *testing.T) {
	g := rand.New(rand.NewPCG(7, 8))
	layouts := []string{time.RFC3339Nano, "2006-01-02 15:04:05.999999999", "2006-01-02T15:04:05.000000000-07:00", "2006-01-02T15:04:05Z07:00"}
	for range testsize.Rounds(10_000, 100_000) {
		zone := time.FixedZone("", 60*(g.IntN(2*23*60)-23*60))
		at := time.Unix(0, int64(g.Uint64())>>(1+g.IntN(30))).In(zone)
		layout := layouts[g.IntN(len(layouts))]
		text := at.Format(layout)
		want, err := time.Parse(layout, text)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Parse([]byte(text))
		if off := want.UnixNano(); err != nil || got != off {
			t.Fatalf("%s is %d, %v, want %d", text, got, err, off)
		}
	}
}

func FuzzParseTime(f *testing.F) {
	for _, s := range []string{"2023-11-14T22:13:20.3Z", "1969-12-31 23:59:59-05:30", "0000-02-29T00:00:00Z", "", "2025-W51-3", "Dec 17, 2025, 7:34:00 PM", "/Date(-1)/", "2025-12-17 20:34 +0100 CET m=+1"} {
		f.Add([]byte(s))
	}
	// Package time also accepts an hour of one digit and offsets such as +24:00 or +01:60, which RFC 3339 does not allow.
	beyondRFC := regexp.MustCompile(`T\d:|[+-](24:\d\d|\d\d:60)$`)
	for _, s := range []string{"2023-11-14T2:18:20.3Z", "2023-11-14T22:18:20+24:00", "2023-11-14T22:18:20+01:60"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		checkUsual(t, text)
		ns, err := Parse(text)
		if err != nil && beyondRFC.Match(text) {
			return
		}
		want, wantErr := time.Parse(time.RFC3339Nano, string(text))
		inRange := want.After(time.Unix(-1<<32, 0)) && want.Before(time.Unix(1<<32, 0))
		if wantErr == nil && inRange && (err != nil || want.UnixNano() != ns) {
			t.Errorf("%q is %d, %v; package time has %d", text, ns, err, want.UnixNano())
		}
	})
}
