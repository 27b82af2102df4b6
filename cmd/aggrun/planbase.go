package main

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file reads the specs of --base. Whatever is wrong with them is only a note: it must not block
// the pull request that adds or fixes them.

// base is what can be used of the specs before a change.
type base struct {
	spec     *spec.Spec // nil: nothing
	plans    []*planner.Plan
	invalid  []string // the ids of the pipelines that cannot be compiled
	findings []finding.Finding
}

func (o *planOptions) loadBase() (b base) {
	before := specs{tags: o.tags, exclude: o.exclude}
	for before.paths = o.base; len(before.paths) > 0 && b.spec == nil; {
		loaded, _, err := before.load()
		if b.spec = loaded; loaded == nil {
			b.note("The base specs could not be loaded for comparison", err)
			before.paths = usablePaths(before.paths, err)
		}
	}
	if b.spec == nil {
		return b
	}
	for _, p := range b.spec.Pipelines {
		if plans, err := compile([]spec.Pipeline{p}); err == nil {
			b.plans = append(b.plans, plans...)
		} else {
			b.invalid = append(b.invalid, p.Identity())
			b.note("The base version of pipeline "+p.Name+" could not be compiled for comparison", err)
		}
	}
	return b
}

func (b *base) note(what string, err error) {
	first, _, _ := strings.Cut(err.Error(), "\n")
	b.findings = append(b.findings, finding.New(finding.BaseUnusable, "%s: %s", what, words.Stop(first)))
}

// sharedTables finds the lookup tables that the base and the new specs read from the same file, as when the base is a
// copy of the spec in the same folder. An edit of such a table would look like no change.
func (b *base) sharedTables(next []*planner.Plan) (found []finding.Finding) {
	old := tableFiles(b.plans)
	for _, file := range tableFiles(next) {
		if slices.ContainsFunc(old, func(other string) bool { return isSameFile(file, other) }) {
			found = append(found, finding.New(finding.BaseUnusable, "The base specs also read their lookup table from %s, "+
				"so comparing with them cannot show edits of that table. Give the base its own copy of the previous table.", file))
		}
	}
	return found
}

func tableFiles(plans []*planner.Plan) (files []string) {
	for _, p := range plans {
		for _, source := range p.Spec.Sources {
			for _, l := range source.Lookups {
				files = append(files, l.Table.File())
			}
		}
	}
	slices.Sort(files)
	return slices.Compact(files)
}

func isSameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// usablePaths leaves out the paths that do not exist or have no specs. If there are none of these, it returns none.
func usablePaths(paths []string, err error) []string {
	errs, _ := errors.AsType[spec.Errors](err)
	left := slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
		return slices.ContainsFunc(errs, func(e spec.Error) bool { return e.Pos == spec.Position{File: path} })
	})
	if len(left) == len(paths) {
		return nil
	}
	return left
}

// compareConnections finds changes of what all pipelines have in common. old may be nil.
func (o *planOptions) compareConnections(old, next *spec.Spec) (found []finding.Finding) {
	if old == nil {
		return nil
	}
	add := func(path string, f finding.Finding) {
		f.Pos, f.Path = next.Pos(path), path
		found = append(found, f)
	}
	if was, is := o.group.over(old), o.group.over(next); was != is {
		f := finding.New(finding.PipelineRenamed, "The group changes from %s to %s, so every pipeline would start "+
			"over, although its sinks already contain its results. Keep the group %[1]s.", was, is)
		if !o.offline {
			f.Severity = finding.Warning // startup says whether they have
		}
		add("kafka.group", f)
	}
	was, is := old.Kafka.Brokers, next.Kafka.Brokers
	if len(was) > 0 && len(is) > 0 && !slices.ContainsFunc(was, func(broker string) bool { return slices.Contains(is, broker) }) {
		add("kafka.brokers", finding.New(finding.ClusterChanged, "The brokers change from %s to %s. If they belong "+
			"to a different cluster, every pipeline will start over.", strings.Join(was, ", "), strings.Join(is, ", ")))
	}
	for _, name := range slices.Sorted(maps.Keys(next.Registries)) {
		if was, is := old.Registries[name].URL, next.Registries[name].URL; was != "" && strings.TrimSuffix(was, "/") != strings.TrimSuffix(is, "/") {
			add("registries."+name, finding.New(finding.ClusterChanged, "The URL of registry %s changes from %s to "+
				"%s. If this is a different registry, the same schema ids will refer to different schemas.", name, was, is))
		}
	}
	return found
}
