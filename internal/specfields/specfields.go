// Package specfields decides whether a spec has changed, and what effect the change has on a running pipeline. The
// table in table.go has a row for each field of a pipeline, which gives the canonical text of its value, the effect of
// changing it, and the hash in a checkpoint that covers it. All comparisons use this table, so that they agree:
//
//   - Changes compares two versions of a pipeline, for a reload and for `aggrun plan --base`.
//   - EffectOf says what may have changed if a stored hash differs. A worker that takes over from another version needs
//     this, because it has only the commits of that version and not its spec.
//   - Text and Values show the values of one version, for messages and for `aggrun run --dry-run`.
//   - UnsafeToRepair names the settings with which the repairs of an audit need a review.
//
// Two values have the same canonical text if they mean the same, as a default does when it is written out. Expressions
// are compared as they are written. The text is meant for people and is never stored. However, the workers of an export
// compare a digest of all Values, so if a release changes them, its workers share no sinks with older ones during an
// upgrade. The hashes are a stored format. Package checkpoint defines them, and a test there checks them against this
// table.
//
// A new field of spec.Pipeline needs a row in the table, and a test fails until it has one.
package specfields

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// Field is a row of the table.
type Field struct {
	Path  string // as in a spec; source stands for each entry of sources too
	Holds string // the fields of spec.Pipeline that make its text, such as Window.Grace
	Impact
	Further Impact // what a change does as well in some specs; its row says in which
}

// Impact is what a change does, and where a worker that has only the commits of the old version sees it.
type Impact struct {
	Effect Effect
	Hash   string // "": no commit shows the change
}

// Effect is what a change does to a running pipeline. A larger one is more drastic, and all but Nothing restart it.
type Effect uint8

// The effects.
const (
	Nothing  Effect = iota // only people read it
	Restart                // the pipeline restarts, and writes the same results to the same topics
	Limit                  // the same, but the pipeline stops at another point
	Routing                // the same results or dead letters go elsewhere
	Encoding               // the same results are written in another form
	Results                // the same records are in the same windows, which may give other results
	Records                // windows may have other records
	Times                  // records may have other event times
	Shards                 // partitions may belong to other shards
	Identity               // it is another pipeline, with a consumer group of its own
)

// The hashes of a checkpoint.Fingerprint. Logs and findings show these names.
const (
	HashWhere       = "where" // and unique and missing
	HashDerive      = "derive"
	HashMap         = "map"
	HashFields      = "fields or format"
	HashTime        = "time"
	HashGroups      = "group_by"
	HashWindow      = "window"
	HashGrace       = "grace"
	HashOperations  = "operations"
	HashAggregates  = "aggregates"
	HashSmallSample = "min_sample_size or small_sample"
	HashMaxFuture   = "max_future"
	HashMaxGroups   = "max_groups"
	HashRollups     = "rollups"
	HashSharedSink  = "sink.topic: one for all topics, or one each"
	HashShard       = "shard or partitioner"

	// HashTables covers the rows of lookup tables. A fingerprint cannot grow, so they share the hash of the rollups, which
	// commits do not use.
	HashTables = HashRollups
)

// The hashes of checkpoint.Settings, and that of checkpoint.StartMark.
const (
	HashSink       = "sink.topic"
	HashSinkFormat = "sink.format"
	HashSinkSchema = "sink.name, sink.fields, sink.namespace, sink.nulls, sink.time, sink.timestamps or sink.types"
	HashTopics     = "topics, regex, exclude or registry"
	HashErrors     = "late, on_error or dead_letter_topic"
	HashLimits     = "idle or max_samples"

	HashStart = "start"
)

// All returns the rows of the table.
func All() (all []Field) {
	for _, r := range table {
		all = append(all, r.Field)
	}
	return all
}

// EffectOf returns the most that may have happened if a stored hash differs.
func EffectOf(hash string) (most Effect) {
	for _, r := range table {
		for _, impact := range []Impact{r.Impact, r.Further} {
			if impact.Hash == hash {
				most = max(most, impact.Effect)
			}
		}
	}
	return most
}

// IsSet reports whether the user wrote a value at a path, and did not leave it to its default. It is false
// for a pipeline that was not loaded from a file.
func IsSet(p spec.Pipeline, path string) bool {
	return p.Pos(path) != p.Pos(path[:max(0, strings.LastIndexByte(path, '.'))])
}

// defaultMaxReplay is the max_replay of a spec that sets none.
const defaultMaxReplay = 50_000_000

// SetsMaxReplay reports whether max_replay is the user's. The default is a weaker limit than the same number
// written out: see planner.Plan.LimitsReplay.
func SetsMaxReplay(p spec.Pipeline) bool {
	return p.MaxReplay != defaultMaxReplay || IsSet(p, "max_replay")
}

// Text returns the canonical text of the value at a path, such as sources[1].where, or "" if there is none.
func Text(p spec.Pipeline, path string) string {
	all := Values(p)
	if i := slices.IndexFunc(all, func(v Value) bool { return v.Path == path }); i >= 0 {
		return all[i].Text
	}
	return ""
}
