package exprsyntax

import (
	"slices"
	"testing"
)

func TestStrings(t *testing.T) {
	got := Strings(`a.b == "say \"hi\"" && tags["host-name"] in ['x', ` + "`y`] && wave[0] > 1")
	if want := []string{`say "hi"`, "x", "y"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
