package testsize

import "testing"

func TestRounds(t *testing.T) {
	f := func(long, capped string, quickRounds, longRounds, want int) {
		t.Helper()
		t.Setenv("AGGRUN_TEST_LONG", long)
		t.Setenv("AGGRUN_TEST_CAPPED", capped)
		if got := Rounds(quickRounds, longRounds); got != want {
			t.Errorf("long %q, capped %q: Rounds(%d, %d) = %d, want %d", long, capped, quickRounds, longRounds, got, want)
		}
	}
	f("", "1", 50, 2000, 50)
	f("1", "", 50, 2000, 2000)
	f("1", "1", 50, 2000, 100)
	f("1", "1", 1, 12, 12)
	f("1", "1", 500, 50, 50) // Some tests ask for a step or an interval, which is smaller at full size.
}
