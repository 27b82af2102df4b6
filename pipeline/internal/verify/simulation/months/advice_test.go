package months

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file follows the advice of a Stop.

// flags are those of a start. They are given until the worker has committed.
type flags struct {
	accept, keep, resume bool
	start                *spec.Start
}

func (f flags) maySkip() bool { return f.accept || f.resume || f.start != nil }

const goBack = "go back to the first cluster"

// ways are the ways on that a Stop can name.
var ways = map[string]func(*operator) error{
	"--accept-offsets":     func(o *operator) error { o.flags.accept = true; return nil },
	"--keep-open-windows":  func(o *operator) error { o.flags.keep = true; return nil },
	"--resume-from-sink":   func(o *operator) error { o.flags.resume = true; return nil },
	"--start":              (*operator).startAfterResults,
	"--group":              (*operator).renameGroup,
	"keep the old version": func(o *operator) error { return o.deploy(o.last.version) },
	goBack:                 (*operator).goBack,
}

var advice = regexp.MustCompile(`--[a-z-]+|keep the old version|` + goBack)

// follow takes one of the ways on that a Stop names.
func (o *operator) follow(stop *stream.Stop) error {
	ofRun, _, _ := strings.Cut(stop.Msg, "aggrun backfill")
	named := slices.DeleteFunc(advice.FindAllString(ofRun, -1), func(way string) bool { return way == goBack && o.home == nil })
	if len(named) == 0 || slices.ContainsFunc(named, func(way string) bool { return ways[way] == nil }) {
		return fmt.Errorf("the operator cannot follow this: %w", stop)
	}
	way := named[o.IntN(len(named))]
	o.note("is refused: %s", stop.Msg)
	o.count("advice: " + way)
	return ways[way](o)
}

// startAfterResults gives --start. Whoever does that knows that windows which begin earlier are skipped.
func (o *operator) startAfterResults() error {
	o.flags.start = &spec.Start{Kind: spec.StartEarliest}
	if ends := o.judge.ends(); len(ends) > 0 {
		o.flags.start = &spec.Start{Kind: spec.StartTime, Time: time.Unix(0, max(ends[sinks[days]], ends[sinks[months]]))}
	}
	return nil
}

// renameGroup leaves the offsets and the state topic behind.
func (o *operator) renameGroup() error {
	clear(o.commits)
	o.Trim(o.Extent().End)
	o.home = nil
	return nil
}
