package timestring

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// readWith returns the time of a text in RFC 3339, or "" if it has none.
func readWith(t *testing.T, layout, text string, near time.Time) string {
	t.Helper()
	l, err := NewLayout(layout)
	if err != nil {
		t.Fatalf("%s: %v", layout, err)
	}
	ns, ok := l.Parse([]byte(text), near.UnixNano())
	if !ok {
		return ""
	}
	return time.Unix(0, ns).UTC().Format(time.RFC3339Nano)
}

var layoutCases = []struct{ layout, text, want string }{
	{"%d.%m.%Y %T", " 4.1.2026 \t 6:5:7\r\n", "2026-01-04T06:05:07Z"},
	{"%Y年%m月%e日 %%F", "2026年1月 4日 %F", "2026-01-04T00:00:00Z"},
	{"%d%b%y %l%p", "04JUNE68 12am", "2068-06-04T00:00:00Z"},
	{"%D %I %p", "06/04/69 12 PM", "1969-06-04T12:00:00Z"},
	{"%D, %I:%M %p", "12/24/26, 6:00\u202fPM", "2026-12-24T18:00:00Z"},
	{"%D,\u00a0%I:%M\u202f%p", "12/24/26, 6:00 PM", "2026-12-24T18:00:00Z"},
	{"\u00a0%F %R\u2009", "\u00a02026-12-24\u3000\u00a018:00\u2009", "2026-12-24T18:00:00Z"},
	{"%Y%m%d%H%M%S%f", "20261224180000250", "2026-12-24T18:00:00.25Z"},
	{"%F %T", "2016-12-31 23:59:60", "2017-01-01T00:00:00Z"},
	{"%F %T %Z", "2026-03-29 02:30:00 GMT", "2026-03-29T02:30:00Z"},
	{"%F %R %z %Z", "2026-10-25 02:30 +0200 CEST", "2026-10-25T00:30:00Z"},
	{"%F %R %z %Z", "2026-10-25 02:30 +0100 CET", "2026-10-25T01:30:00Z"},
	{"%FT%R%z:", "2026-10-25T02:30+0100:", "2026-10-25T01:30:00Z"},
	{"%F %R %z %Z", "2026-10-25 02:30 -0300 -03", "2026-10-25T05:30:00Z"},
	{"audit(%s.%f)", "audit(1798135200.5)", "2026-12-24T18:00:00.5Z"},
	{"%m%d %R", "1231 23:59", "2026-12-31T23:59:00Z"},
	{"%m%d %R%z", "0101 00:30+01", "2026-12-31T23:30:00Z"},
	{"%F %R %Z", "2026-10-25 02:30 CST", ""},
	{"%F %T", "2026-12-31 23:00:60", ""},
	{"%F %T", "2026-12-31 23:00:00 +0100", ""},
	{"%F", "2026-02-31", ""},
	{"%F", "26-02-03", ""},
	{"%F", "9999-02-03", ""},
	{"%Y %j", "2026 366", ""},
	{"%m%d", "111", ""},
	{"%m%d", "0230", ""},
	{"%s", "1798135200000", ""},
}

func TestLayouts(t *testing.T) {
	for _, c := range layoutCases {
		if got := readWith(t, c.layout, c.text, time.Date(2027, 1, 1, 0, 0, 3, 0, time.UTC)); got != c.want {
			t.Errorf("%q with %q is %q, want %q", c.text, c.layout, got, c.want)
		}
	}
}

// layoutPieces has dates, times of day, zones and weekdays, each for strptime and for package time.
var layoutPieces = [][][2]string{
	{
		{"%F", "2006-01-02"}, {"%D", "01/02/06"}, {"%y%m%d", "060102"}, {"%d.%m.%Y", "2.1.2006"},
		{"%b %e %Y", "Jan _2 2006"}, {"%d/%h/%y", "02/Jan/06"}, {"%B %d, %Y", "January 2, 2006"}, {"%Y-%j", "2006-002"},
	},
	{
		{"%T", "15:04:05"}, {"%R", "15:04"}, {"%H%M%S", "150405"}, {"%k:%M:%S", "15:4:5"}, {"%I:%M %p", "03:04 PM"}, {"%l%p", "3pm"},
		{"%T.%f", "15:04:05.0"}, {"%T,%f", "15:04:05,000"}, {"%T.%f", "15:04:05.000000"}, {"%T.%N", "15:04:05.000000000"},
	},
	{{"at", "at"}, {"%z", "-0700"}, {"%:z", "Z07:00"}, {"%z", "-07"}, {"%Z", "UTC"}},
	{{"|", "|"}, {"%a", "Mon"}, {"(%A)", "(Monday)"}},
}

var hourZero = regexp.MustCompile(`\b(00?[ap]m|00:\d\d [AP]M)`)

// compareLayout writes a random time in a random layout, often changes a digit, and reads it as package time does.
func compareLayout(t *testing.T, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 1))
	var ours, theirs string
	for _, i := range r.Perm(len(layoutPieces)) {
		piece := layoutPieces[i][r.IntN(len(layoutPieces[i]))]
		ours += piece[0] + " "
		theirs += piece[1] + " "
	}
	zone := time.FixedZone("", (r.IntN(105)-48)*900)
	written := []byte(time.Unix(0, r.Int64N(Furthest)-Furthest/4).In(zone).Format(theirs))
	if i := r.IntN(len(written)); written[i]-'0' < 10 {
		written[i] = byte('0' + r.IntN(10))
	}
	text := string(written)

	want := ""
	at, err := time.ParseInLocation(theirs, text, time.UTC)
	_, offset := at.Zone()
	if err == nil && at.Sub(time.Unix(0, 0)).Abs() <= Furthest && max(offset, -offset) < 86400 {
		want = at.UTC().Format(time.RFC3339Nano)
	}
	got := readWith(t, ours, text, time.Time{})
	// Package time refuses a leap second, and accepts an offset with 60 minutes and the hour 0 before AM or PM.
	isLeapSecond := err != nil && strings.HasSuffix(err.Error(), "second out of range") && strings.Contains(text, "60")
	hasOddOffset := got == "" && strings.Contains(text, "60 ") && at.Format(theirs) != text
	hasOddHour := got == "" && hourZero.MatchString(text)
	if got != want && !isLeapSecond && !hasOddOffset && !hasOddHour {
		t.Fatalf("%q with %q is %q, want %q (%v)", text, ours, got, want, err)
	}
}

func TestLayoutsAgreeWithPackageTime(t *testing.T) {
	for seed := range testsize.Seeds(10_000, 300_000) {
		compareLayout(t, uint64(seed))
	}
}

func FuzzLayout(f *testing.F) {
	for _, c := range layoutCases {
		f.Add(c.layout, c.text, int64(1798761603e9))
	}
	f.Fuzz(func(t *testing.T, layout, text string, near int64) {
		l, err := NewLayout(layout)
		if err != nil {
			return
		}
		ns, ok := l.Parse([]byte(text), near)
		if ok && (ns < -Furthest || ns > Furthest) {
			t.Fatalf("%d is out of range", ns)
		}
		if again, _ := l.Parse([]byte(text+"\r\n"), ns); ok && again != ns {
			t.Fatalf("the time is %d, but near itself %d", ns, again)
		}
	})
}
