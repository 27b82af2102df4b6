package plan

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// version is a pipeline as the specs or their base have it, and what a world knows about it.
type version struct {
	*planner.Plan
	writers []*planner.Plan // all plans of its specs
	isBase  bool

	topics   []*topic // that it reads, by name
	findings []finding.Finding

	checkedSinks map[string]*preflight.Sink   // what the checks of startup have found, by name
	meanings     map[*expression.Tree]meaning // remembered because a derived field can be reached on very many paths

	// These are known only online.
	creates   []string              // topics and subjects, in words
	newSinks  map[string][]string   // the sinks and updates topics among them, by their retention and replication in words
	existing  map[string]sinkState  // its sinks that exist
	deployed  *deployed             // nil: its group has no commits
	positions []checkpoint.Position // where it would continue
	standings []stages.Standing     // of the first stages that it follows
	costs     []openwindows.Cost    // what it would do to open windows, beside its findings
	sample    *localrun.Outcome     // nil: no records were tried
	stopped   error                 // why recent records would stop it
	export    exportState
}

// topic is a source topic. Offline it can also be a pattern, which stands for the topics that it matches.
type topic struct {
	name    string
	source  int
	pattern bool
	refused bool // startup would not read it

	types  []*format.Schema // of Avro, with the source's names
	values [][]byte         // of plain JSON: some records

	mirrored   mirroring
	partitions int
	records    int64   // in its log
	rate       float64 // records per second; 0: not known
}

// sinkState is how a topic was created.
type sinkState struct {
	partitions, replication int
	config                  map[string]string
}

func versionsOf(plans []*planner.Plan) (all []*version) {
	for _, p := range plans {
		all = append(all, &version{Plan: p, writers: plans})
	}
	return all
}

func (v *version) id() string { return v.Spec.Identity() }

func (v *version) has(code finding.Code) bool {
	return slices.ContainsFunc(v.findings, func(f finding.Finding) bool { return f.Code == code })
}

func (t *topic) known() bool { return len(t.types)+len(t.values) > 0 }

// sourceOf returns the source of v that reads a topic of any version.
func (v *version) sourceOf(t *topic) (int, bool) {
	if isRegex(t.name) {
		i := slices.IndexFunc(v.Spec.Sources, func(s spec.Source) bool {
			return slices.ContainsFunc(patterns(s), func(pattern string) bool { return asRegex(pattern) == asRegex(t.name) })
		})
		return i, i >= 0
	}
	i, _ := v.SourceOf(t.name)
	return i, v.Matches(t.name, v.writers)
}

func (v *version) reads(t *topic) bool {
	_, ok := v.sourceOf(t)
	return ok
}

// sinkOf is Sink for a topic or a pattern.
func (v *version) sinkOf(t *topic) string {
	if t.pattern {
		return strings.ReplaceAll(v.Spec.Sink.Topic, stream.Placeholder, t.name)
	}
	return v.Sink(t.name)
}

// bySink groups the topics of v.
func (v *version) bySink() map[string][]*topic {
	of := map[string][]*topic{}
	for _, t := range v.topics {
		of[v.sinkOf(t)] = append(of[v.sinkOf(t)], t)
	}
	return of
}

func (v *version) sinks() []string { return slices.Sorted(maps.Keys(v.bySink())) }

func (v *version) hasSetting(path string) bool { return specfields.IsSet(v.Spec, path) }

// patterns returns the globs of a source, or its regex between slashes.
func patterns(s spec.Source) []string {
	if s.Regex != "" {
		return []string{"/" + s.Regex + "/"}
	}
	return slices.DeleteFunc(slices.Clone(s.Topics), func(name string) bool { return !stream.IsGlob(name) })
}

func isRegex(name string) bool { return strings.HasPrefix(name, "/") }

var unquoteWildcards = strings.NewReplacer(`\*`, ".*", `\?`, ".", `\[`, "[", `\]`, "]", `\^`, "^")

// asRegex writes a pattern of either kind as a regex without anchors.
func asRegex(pattern string) string {
	if isRegex(pattern) {
		return strings.TrimSuffix(strings.TrimPrefix(pattern[1:len(pattern)-1], "^"), "$")
	}
	return unquoteWildcards.Replace(regexp.QuoteMeta(pattern))
}

// topicsPath is where a source names its topics.
func topicsPath(s spec.Source) string {
	if s.Regex != "" {
		return s.Path + ".regex"
	}
	return s.Path + ".topics"
}

func namesOf(topics []*topic) (names []string) {
	for _, t := range topics {
		names = append(names, t.name)
	}
	return names
}
