//go:build unix

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// How many lines of a log are shown when a step ends. The file has all of them.
const (
	linesOfPassed  = 100
	linesOfFailed  = 400
	linesOfExcerpt = 60 // These are repeated at the end, since some CI systems keep only the end of a long output.
)

func (r *runner) say(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.out, format, args...)
}

// ended records an outcome, and prints it with the output in one piece, since steps run side by side.
func (r *runner) ended(o outcome, output string) {
	most, why := linesOfPassed, ""
	if o.err != nil {
		most, why = linesOfFailed, ": "+o.err.Error()
		o.excerpt = excerptOf(output)
	}
	lines := slices.Collect(strings.Lines(output))
	if left := len(lines) - 1 - most; left > 0 { // the first line is the command
		lines = slices.Replace(lines, 1, 1+left, fmt.Sprintf("... %d more lines are in %s/%s.log\n", left, r.dir, o.name))
	}
	r.say("\n== %s: %s after %s%s\n%s\n", o.name, o.verdict(), clock(o.took), why, strings.Join(lines, ""))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outcomes = append(r.outcomes, o)
}

// excerptOf returns the last lines of an output, apart from those in which go test lists a package that has not failed.
func excerptOf(output string) string {
	hasPassed := func(line string) bool { return strings.HasPrefix(line, "ok  \t") || strings.HasPrefix(line, "?   \t") }
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(output)), hasPassed)
	return strings.Join(lines[max(len(lines)-linesOfExcerpt, 0):], "")
}

// summarize repeats why steps have failed, prints the time of each step, and reports whether none has failed.
func (r *runner) summarize(checks []check) (passed bool) {
	slices.SortStableFunc(r.outcomes, func(a, b outcome) int { return cmp.Compare(a.start, b.start) })
	for _, o := range r.outcomes {
		if o.verdict() == "FAILED" && o.excerpt != "" {
			r.say("== %s has failed, and its output ends with:\n%s\n", o.name, o.excerpt)
		}
	}
	r.say("%-22s %7s %7s %7s\n", "step", "start", "took", "CPU")
	passed = true
	var again []string
	for _, o := range r.outcomes {
		r.say("%-22s %7s %7s %7s  %s\n", o.name, clock(o.start), clock(o.took), clock(o.cpu), o.verdict())
		if o.verdict() != "FAILED" {
			continue
		}
		passed = false
		if slices.ContainsFunc(checks, func(c check) bool { return c.name == o.name }) {
			again = append(again, o.name)
		}
	}
	r.say("%-22s %7s %7s\n", "all", "", clock(time.Since(r.began)))
	if len(again) > 0 {
		r.say("\nThe logs are in %s. To run what has failed again:\n  make check SIZE=%s NAME='%s'\n", r.dir, r.size, strings.Join(again, " "))
	}
	return passed
}

// clock writes a duration as minutes and seconds.
func clock(d time.Duration) string {
	seconds := int(d.Round(time.Second).Seconds())
	return fmt.Sprintf("%d:%02d", seconds/60, seconds%60)
}
