package testsize

import (
	"strings"
	"testing"
)

func TestNamesOfASuiteAreChecked(t *testing.T) {
	if err := (Suite{LongOnly: []string{t.Name()}}).checkNames("."); err != nil {
		t.Error(err)
	}
	if err := (Suite{LongOnly: []string{"TestNames"}}).checkNames("."); err == nil || !strings.Contains(err.Error(), "TestNames,") {
		t.Errorf("got %v for a name that no test has", err)
	}
}

func TestEachTestIsInOnePart(t *testing.T) {
	for part, want := range map[string]string{"": "", "1/3": "b c", "2/3": "a c d", "3/3": "a b d"} {
		if got, err := outsidePart(strings.Fields("a b c d"), part); err != nil || strings.Join(got, " ") != want {
			t.Errorf("part %q leaves out %q with the error %v, want %q", part, got, err, want)
		}
	}
	if _, err := outsidePart(nil, "4/3"); err == nil {
		t.Error("the part 4/3 is accepted")
	}
}
