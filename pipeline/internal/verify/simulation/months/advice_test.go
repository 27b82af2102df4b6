package months

import (
	"fmt"
	"maps"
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

const (
	goBack  = "go back to the first cluster"
	keepOld = "keep the old version"
)

// ways are the ways on that a Stop can name.
var ways = map[string]func(*operator) error{
	"--accept-offsets":    func(o *operator) error { o.flags.accept = true; return nil },
	"--keep-open-windows": func(o *operator) error { o.flags.keep = true; return nil },
	"--resume-from-sink":  func(o *operator) error { o.flags.resume = true; return nil },
	"--start":             (*operator).startAfterResults,
	"--group":             (*operator).renameGroup,
	keepOld:               func(o *operator) error { return o.deploy(o.last.version) },
	goBack:                (*operator).goBack,
}

var advice = regexp.MustCompile(`--[a-z-]+|` + keepOld + `|` + goBack)

// follow takes one of the ways on that a Stop names.
func (o *operator) follow(stop *stream.Stop) error {
	ofRun, _, _ := strings.Cut(stop.Msg, "aggrun backfill")
	named := slices.DeleteFunc(advice.FindAllString(ofRun, -1), o.isClosed)
	if len(named) == 0 || slices.ContainsFunc(named, func(way string) bool { return ways[way] == nil }) {
		return fmt.Errorf("the operator cannot follow this: %w", stop)
	}
	way := named[o.IntN(len(named))]
	o.note("is refused: %s", stop.Msg)
	o.count("advice: " + way)
	return ways[way](o)
}

// isClosed reports whether the operator has nothing to return to. If a deploy was interrupted after some shards had
// committed, neither version is the old one for all of them.
func (o *operator) isClosed(way string) bool {
	halfDeployed := o.wanted.byPartition && o.last.began > o.settled
	return way == goBack && o.home == nil || way == keepOld && halfDeployed
}

// startAfterResults gives --start. Whoever does that knows that windows which begin earlier are skipped.
func (o *operator) startAfterResults() error {
	o.flags.start = o.afterResults()
	return nil
}

// afterResults returns a start at the end of the last window in the sinks.
func (o *operator) afterResults() *spec.Start {
	ends := slices.Collect(maps.Values(o.judge.ends()))
	if len(ends) == 0 {
		return &spec.Start{Kind: spec.StartEarliest}
	}
	return &spec.Start{Kind: spec.StartTime, Time: time.Unix(0, slices.Max(ends))}
}

// renameGroup leaves the offsets and the state topic behind.
func (o *operator) renameGroup() error {
	clear(o.commits)
	o.Trim(o.Extent().End)
	o.home = nil
	return nil
}
