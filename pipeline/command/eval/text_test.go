package eval

import (
	"strings"
	"testing"
)

func TestFormatOfUnusableInputIsNamed(t *testing.T) {
	for line, want := range map[string]string{
		"level=info bytes=3": "If they are plain text, write `format: text`",
		"cpu bytes=3":        "If they are line protocol, write `format: influx`",
	} {
		if _, _, err := evaluate(t, gusts, line+"\n"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
}
