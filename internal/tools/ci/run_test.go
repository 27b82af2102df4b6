//go:build unix

package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestChoose(t *testing.T) {
	rows := []check{{name: "a-1", small: "s", full: "f"}, {name: "a-2", full: "f", onlyFull: "it is slow"}, {name: "b", small: "s", full: "f"}}
	f := func(size, globs, want string) {
		t.Helper()
		chosen, err := choose(rows, size, strings.Fields(globs))
		var got []string
		for _, c := range chosen {
			got = append(got, c.name)
		}
		if err != nil {
			got = []string{err.Error()}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s %s: got %q, want %q", size, globs, got, want)
		}
	}
	f(small, "", "a-1 b")
	f(full, "", "a-1 a-2 b")
	f(small, "b a-* b", "a-1 b")
	f(small, "a-2", "a-2 has no small size, since it is slow: use `make check NAME=a-2 SIZE=full`")
	f(small, "b c", "no check is named \"c\": `make checks` lists them")
	f("big", "", `size "big": want small or full`)
}

func TestNext(t *testing.T) {
	kinds := map[rune]check{'c': {pace: computing}, 'w': {pace: waiting}, 'a': {pace: alone}, 'p': {pace: waiting, kafka: threeBrokers}}
	of := func(letters string) (checks []check) {
		for _, letter := range letters {
			checks = append(checks, kinds[letter])
		}
		return checks
	}
	for _, c := range []struct {
		pending, running string
		want             int
	}{
		{"awc", "", 0}, {"awc", "a", 2}, {"awc", "ac", -1}, {"aw", "w", -1}, {"a", "c", 0},
		{"w", "wwc", 0}, {"w", "www", -1}, {"pw", "p", 1},
		{"c", "cw", -1}, {"c", "c", 0}, {"c", "cc", -1}, {"", "", -1},
	} {
		if got := next(of(c.pending), of(c.running)); got != c.want {
			t.Errorf("%q beside %q: got %d, want %d", c.pending, c.running, got, c.want)
		}
	}
}

// TestRun checks that a failure hides no other check, and that needs and Kafkas are made and ended once.
func TestRun(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("checks need bash, and `go test` only Go")
	}
	dir := t.TempDir()
	journal := filepath.Join(dir, "journal")
	good, bad := &need{"good", "echo made >>" + journal + "; echo export X=1"}, &need{"bad", "false"}
	fake := &kafka{name: "fake", script: "echo >>" + journal}
	var out strings.Builder
	r := &runner{out: &out, size: small, dir: dir}
	passed := r.run(t.Context(), []check{
		{name: "fails", pace: alone, needs: []*need{good}, kafka: fake, small: `printf 'cause\nok  \tfine\n'; false | cat; echo not reached`},
		{name: "lacks", pace: waiting, needs: []*need{bad}, small: "true"},
		{name: "passes", pace: waiting, needs: []*need{good}, kafka: fake, small: `[[ $X == 1 && -d $WORK ]]`},
		{name: "offline", pace: computing, small: "exit 77"},
	})
	for _, want := range []string{`fails .* FAILED`, `setup-bad .* FAILED`, `lacks .* FAILED`, `passes .* ok`, `offline .* NOT CHECKED`, `  make check SIZE=small NAME='fails lacks'`} {
		if !regexp.MustCompile(`(?m)^` + want + `$`).MatchString(out.String()) {
			t.Errorf("no line %q in:\n%s", want, &out)
		}
	}
	if _, repeated, _ := strings.Cut(out.String(), "== fails has failed"); !strings.Contains(repeated, "\ncause\n\n") {
		t.Errorf("the summary does not repeat the cause alone:\n%s", &out)
	}
	if got, _ := os.ReadFile(journal); passed || string(got) != "made\ndown\nup\ndown\n" {
		t.Errorf("passed: %v, journal: %q", passed, got)
	}
	t.Run("stopped", testStoppedCheckKeepsOutput)
}

// A check that hangs can only say why after it has been told to stop, so the report has to wait for that output.
func testStoppedCheckKeepsOutput(t *testing.T) {
	var out strings.Builder
	r := &runner{out: &out, dir: t.TempDir()}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for ctx.Err() == nil {
			if _, err := os.Stat(filepath.Join(r.dir, "hangs", "ready")); err == nil {
				cancel()
			}
			time.Sleep(time.Millisecond)
		}
	}()
	const hang = `trap "sleep 0.1; echo the cause; exit" TERM; : >"$WORK/ready"; while :; do sleep 0.05; done`
	output, err := r.step(ctx, "hangs", `bash -c '`+hang+`'; echo not reached`, waiting, nil)
	if err == nil || !strings.HasSuffix(output, "\nthe cause\n") {
		t.Errorf("got error %v, and output:\n%s", err, output)
	}
}
