package months

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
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
	goBack     = "go back to the first cluster"
	keepOld    = "keep the old version"
	restoreOld = "restore the old one"
	startAnew  = "--group, with --start"
)

// ways are the ways on that a Stop can name.
var ways = map[string]func(*operator) error{
	"--accept-offsets":    func(o *operator) error { o.flags.accept = true; return nil },
	"--keep-open-windows": func(o *operator) error { o.flags.keep = true; return nil },
	"--resume-from-sink":  func(o *operator) error { o.flags.resume = true; return nil },
	"--start":             (*operator).startAfterResults,
	"--group":             (*operator).renameGroup,
	keepOld:               (*operator).deployLast,
	restoreOld:            (*operator).deployLast,
	startAnew:             (*operator).startInNewGroup,
	goBack:                (*operator).goBack,
}

var advice = regexp.MustCompile(startAnew + `|--[a-z-]+|` + restoreOld + `|` + keepOld + `|` + goBack)

// follow takes one of the ways on that a Stop names.
func (o *operator) follow(stop *stream.Stop) error {
	ofRun, _, _ := strings.Cut(stop.Msg, "the backfill command")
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
	return way == goBack && o.home == nil || (way == keepOld || way == restoreOld) && halfDeployed
}

// startAfterResults gives --start. Whoever does that knows that windows which begin earlier are skipped.
func (o *operator) startAfterResults() error {
	o.flags.start = o.afterResults()
	return nil
}

// afterResults returns a start at the end of the last window in the sinks.
func (o *operator) afterResults() *spec.Start {
	ends := slices.Collect(maps.Values(o.ends()))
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

func (o *operator) deployLast() error { return o.deploy(o.last.version) }

// startInNewGroup is the way to a version that forms other shards.
func (o *operator) startInNewGroup() error {
	o.flags.start = o.afterResults()
	return o.renameGroup()
}

const keysMoved = "a new partition stops a pipeline that is sharded by $key"

// followMovedKeys follows the advice of that Stop. The operator accepts two results for the key that has moved, or
// deploys groups that include $partition.
func (o *operator) followMovedKeys() error {
	o.count(keysMoved)
	if o.features.extraDice.oneIn(2) {
		o.flags.accept = true
		return o.stop(0)
	}
	v := o.wanted.version
	v.byMeter = false
	return o.deploy(v)
}
