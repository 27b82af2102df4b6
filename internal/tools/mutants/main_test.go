package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// module is a small module whose test wants 42.
var module = map[string]string{
	"go.mod":    "module example\n",
	"answer.go": "package example\n\nfunc answer() int { return 42 }\n",
	"answer_test.go": `package example

import (
	"testing"
	"time"
)

func TestAnswer(t *testing.T) {
	switch n := answer(); n {
	case 42:
	case 1:
		t.Error("the machine is busy")
	case 2:
		t.Error("wrong answer")
		panic("crash")
	case 3:
		println("wrong answer")
		time.Sleep(time.Hour)
	default:
		t.Error("wrong answer")
	}
}
`,
}

// TestOutcomes checks that only the expected failure of a test counts as a caught mutant.
func TestOutcomes(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, code := range module {
		write(t, name, code)
	}
	s := suite{folder: ".", hunt: func(mutant) (hunt, error) {
		return hunt{pkg: ".", attempts: []attempt{{"TestAnswer", nil, regexp.MustCompile("wrong answer")}}}, nil
	}}
	const minute = time.Minute
	for _, c := range []struct {
		name, file, from, to string
		timeout              time.Duration
		want                 string
	}{
		{"caught", "answer.go", "42", "41", minute, "ok  1 mutants caught"},
		{"harmless", "answer.go", "42", "6 * 7", minute, "not caught: the tests pass"},
		{"other-failure", "answer.go", "42", "1", minute, "failed, but did not print wrong answer"},
		{"crash", "answer.go", "42", "2", minute, "did not finish (exit status 2)"},
		{"timeout", "answer.go", "42", "3", 50 * time.Millisecond, "not caught: TestAnswer timed out"},
		{"compile-error", "answer.go", "42", "undefined", minute, "not caught: it does not compile"},
		{"changed", "answer.go", "43", "41", minute, "its code is 0 times in answer.go"},
		{"ambiguous", "answer.go", "e", "a", minute, "its code is 5 times in answer.go"},
		{"moved", "gone.go", "42", "41", minute, "write its new path"},
	} {
		write(t, c.name+".txtar", "A bug.\n-- "+c.file+" --\n"+c.from+"\n-- becomes --\n"+c.to+"\n")
		var out strings.Builder
		err := runner{out: &out, only: c.name, timeout: c.timeout}.run(t.Context(), []suite{s})
		if (err == nil) != (c.name == "caught") || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: got %v and\n%swant %q", c.name, err, &out, c.want)
		}
	}
	var out strings.Builder
	if err := (runner{out: &out, only: "*", applyOnly: true}).run(t.Context(), []suite{s}); err == nil || err.Error() != "3 of 9 mutants failed" {
		t.Errorf("-apply: got %v and\n%s", err, &out)
	}
}

func write(t *testing.T, name, content string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestPartsMakeTheWhole(t *testing.T) {
	all := []string{"a", "b", "c", "d", "e"}
	for text, want := range map[string]string{"1/1": "abcde", "1/2": "ace", "2/2": "bd", "0/2": "", "3/2": "", "2": ""} {
		var p part
		if err := p.set(text); (err != nil) != (want == "") || err == nil && strings.Join(p.of(all), "") != want {
			t.Errorf("%s: got %q, %v, want %q", text, p.of(all), err, want)
		}
	}
}
