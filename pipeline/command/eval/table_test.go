package eval

import (
	"context"
	"errors"
	"strings"
	"testing"
)

func TestColumnsThatBeginEmpty(t *testing.T) {
	for _, site := range []string{"a", "7"} {
		input := "t,site,speed\n" + strings.Repeat("1704067200,,\n", 5000) + "1704067201," + site + ",3\n1704067202," + site + ",9\n"
		rows, notes, err := evaluate(t, gusts, input)
		if !strings.Contains(rows, "count=2 site="+site+" gust=6") || notes != "" || err != nil {
			t.Errorf("got %q, %q, %v", rows, notes, err)
		}
	}
	if _, notes, _ := evaluate(t, gusts, "t,site,sped\n1704067200,a,1\n"); !strings.Contains(notes, "Check the spelling") {
		t.Errorf("a column that is missing gives %q", notes)
	}
}

func TestHourThatRepeats(t *testing.T) {
	f := func(time, day, clocks string, warns bool) {
		t.Helper()
		input := "t,site,speed\n"
		for clock := range strings.FieldsSeq(clocks) {
			input += day + "T" + clock + ",a,1\n"
		}
		_, notes, err := evaluateWith(t.Context(), t, time, gusts, strings.NewReader(input))
		if strings.Contains(notes, "daylight saving") != warns || err != nil {
			t.Errorf("%s %s with the time %s: got %q, %v", day, clocks, time, notes, err)
		}
	}
	const berlin = "{field: t, timezone: Europe/Berlin}"
	f(berlin, "2025-10-26", "01:00 02:00 02:00 03:00", true)
	f(berlin, "2025-10-26", "03:00 02:30 02:00 02:30 02:00", true)
	f(berlin, "2025-10-26", "02:00+02:00 02:00+01:00 03:00+01:00", false)
	f(berlin, "2025-10-26", "01:59 03:00", false)
	f(berlin, "2025-03-30", "01:59 03:00", false)
	f("t", "2025-10-26", "02:00 02:30 02:00 02:30", true)
	f("t", "2025-10-25", "02:00 02:30 02:00 02:30", false)
}

func TestInterruptionStopsLookingAhead(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	input := strings.NewReader("t,site,speed\n" + strings.Repeat("01/02/2026,a,1\n", 50_000))
	if _, _, err := evaluateWith(ctx, t, "t", gusts, input); !errors.Is(err, errInterrupted) || input.Len() == 0 {
		t.Errorf("%d bytes are unread, and the error is %v", input.Len(), err)
	}
}
