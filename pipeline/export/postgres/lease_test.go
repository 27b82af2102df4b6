package postgres

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestTakeover(t *testing.T) {
	// Each letter is a look, five seconds after the one before: r finds a renewal, s finds none, o follows an outage of
	// an hour, and h finds another holder. At v, the table vanishes with its lease, and at t it comes back without.
	check := func(looks, want string) {
		t.Helper()
		var r rival
		held := lease{holder: "production"}
		now := time.Unix(0, 0)
		hasTable := true
		err := r.observe(held, "staging", hasTable, now)
		for _, look := range looks {
			now = now.Add(5 * time.Second)
			switch look {
			case 'r':
				held.pulse += "."
			case 'o':
				now = now.Add(time.Hour)
			case 'v':
				held = lease{}
				hasTable = false
			case 't':
				hasTable = true
			case 'h':
				held.holder = "third"
			}
			err = r.observe(held, "staging", hasTable, now)
		}
		got := "blocked"
		if err == nil {
			got = "takes over"
		} else if errors.Is(err, ErrHolderSilent) {
			got = "waits"
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", looks, got, want)
		}
	}
	minute := strings.Repeat("s", 12)
	check(minute[1:], "waits")
	check(minute, "takes over")
	check(minute[1:]+"r"+minute[1:], "blocked")
	check("rr"+minute, "takes over")
	check("v"+minute+minute, "blocked")
	check("vt", "waits")
	check("vt"+minute, "takes over")
	check("ross", "blocked")
	check(minute[1:]+"h", "waits")
	check(strings.Repeat("r", 121)+minute+minute, "blocked")
}
