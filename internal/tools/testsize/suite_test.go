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
