package page

import "testing"

func TestValueKeepsCents(t *testing.T) {
	f := func(x, unit float64, want string) {
		t.Helper()
		if got := value(x, unit); got != want {
			t.Errorf("%v on an axis in steps of %v is %q, want %q", x, unit, got, want)
		}
	}
	f(123456.78, 50000, "123,456.78")
	f(-950.5, 200, "\u2212950.50")
	f(123456, 50000, "123,456")
	f(0.123456, 0.1, "0.123")
}
