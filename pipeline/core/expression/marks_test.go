package expression

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/textparts"
)

// TestCallsShareMarks changes a line without resetting its marks. A call that uses them then starts at the old place.
func TestCallsShareMarks(t *testing.T) {
	in := &Input{Rows: 1, Marks: &textparts.MarkTable{}}
	f := func(source, line, want string) {
		t.Helper()
		tree, err := zoned.Parse(source)
		if err != nil {
			t.Fatal(err)
		}
		c, err := tree.Check(nil, Text)
		if err != nil {
			t.Fatal(err)
		}
		in.Texts = [][][]byte{{[]byte(line)}}
		if got := c.Compile(func(Read) int { return 0 }, Options{}).NewEvaluator().Texts(in)[0]; string(got) != want {
			t.Errorf("%s of %q is %q, want %q", source, line, got, want)
		}
	}
	f("word(s, 0) + word(s, 1)", "a b c", "ab")
	f("word(s, 2)", "12345", "5")
	f(`split(s, " ", 2)`, "12345", "")
	in.Marks.Reset()
	f("word(s, 2)", "12345", "")
}
