package words

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/arrayfield"
)

func TestArray(t *testing.T) {
	f := func(text string, width int, want string) {
		t.Helper()
		elements, _ := arrayfield.Elements([]byte(text))
		if got := Array(elements, width, func(x float64) string { return fmt.Sprint(x) }); got != want {
			t.Errorf("%.30s in %d: got %s, want %s", text, width, got, want)
		}
	}
	long := "[1.5,null" + strings.Repeat(",123456", 3022) + "]"
	f("[]", 10, "[]")
	f("[1,2,3,4]", 12, "[1, 2, 3, 4]")
	f("[1,2,3,4]", 11, "[4 numbers]")
	f(long, 25, "[1.5, null, … 3,022 more]")
	f(long, 24, "[1.5, … 3,023 more]")
	f(long, 5, "[3,024 numbers]")
}
