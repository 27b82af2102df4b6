package finding

import "testing"

func TestSame(t *testing.T) {
	of := func(sink string, n int, through string) Finding {
		return New(SinkContinued, "Continuing after %s.", through).On(sink).Keyed(n)
	}
	first := of("a", 1, "12:00")
	if first.Topic != "a" || !first.Same(of("a", 1, "12:01")) || first.Same(of("a", 2, "12:00")) || first.Same(of("b", 1, "12:00")) {
		t.Errorf("only the moment may differ from %+v", first)
	}
	a, b := New(SpansLost, "1 at noon"), New(SpansLost, "1 at night")
	if a.Same(b) || !a.Keyed(1).Same(b.Keyed(1)) || a.Keyed(1).Same(b.Keyed(2)) || a.Keyed().Same(New(NoTopic, "").Keyed()) {
		t.Error("the code and the key must decide, and without a key the message")
	}
}
