package checkpoint

import (
	"hash/fnv"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/internal/stabletext"
	"github.com/aggrun/aggrun/spec"
)

// This file explains the seven stored answers to the question "has the spec changed?", and defines those that have no
// file of their own. testdata/hashes/fields.md shows which setting changes which of them.
//
// A worker has only what an earlier version has stored, and not its spec. Each kind of stored data stays usable across
// other changes, so each has a hash that covers no more than it depends on. With a single hash, a new threshold in having
// would cost a month's open window, the last samples of all counters and the right to revise.
//
// Four of the hashes are computed in this package from the text of the spec, so another spelling can change them:
//
//   - Fingerprint (fingerprint.go) asks whether the same records give the same results. Every commit has it. If it
//     differs, the new version takes over, so that no window mixes two versions.
//   - Settings (settings.go) ask whether the same topics are read, and whether results and dead letters go to the same
//     place in the same form. Every commit has them. They are apart from the Fingerprint because they change no result,
//     and because the first releases compare a Fingerprint without them.
//   - ResultVersion asks whether a result would be the same record. A backfill stores it in a header of each result. It
//     covers the Fingerprint and the encoding of the sink, but not the other Settings, which leave a record as it is.
//   - CarryMark asks whether the stored last samples belong to the same series. Commits have it if counters or gauges
//     are followed from one window to the next. It leaves out the functions and the limits, so that series continue when
//     those change.
//
// The other three are computed from the compiled plan (planner/hashes.go), for each source. They follow a name to the
// field or the expression that it stands for, so they depend neither on spelling nor on unused derived fields:
//
//   - Identity asks whether stored state holds the rows that this version would have taken. Commits have it if there is
//     state or more than one source. It gives the second opinion when a Fingerprint or a CarryMark differs, and its four
//     parts say what the change costs (change.go).
//   - Basis.Hash (basis.go) asks whether a revision would replace a written result with one of the same rows, group and
//     window. Commits have it for windows by the clock. Unlike an Identity, it leaves out the fields, the limits,
//     unique.within and the position of the source, and it covers sink.time, by which a database finds the row.
//   - The label of unique (unique.Rules.Label) asks whether remembered rows still identify duplicates. It is stored with
//     those rows, and covers only what makes two rows the same and for how long. So it stays the same if where, the
//     groups or the window change.
//
// Other hashes answer narrower questions: StartMark only lets a worker say that a new start has no effect,
// Fingerprint.SnapshotLabel recognizes a snapshot without its description, and tables.go follows the edits of lookup tables.
//
// All of these values are released. A spec that a release has accepted must keep them, so a new setting adds to a hash
// only if it is set.

// ResultVersion returns a hash of all in a spec that changes the record of a result: its fingerprint, and the fields
// whose effect is specfields.Encoding. The hash is never 0. A backfill stores it in a header of each result.
func (f Fingerprint) ResultVersion(sink spec.Sink) uint32 {
	h := fnv.New32a()
	stabletext.Fprintf(h, "%s %q %q %q %q%s", f, sink.Format, sink.Name, sink.Namespace, sink.Nulls, laterSettingsText(sink))
	return max(h.Sum32(), 1)
}

// CarryMark is a hash of all in a spec that decides what a series is, and which sample is its last one before a
// window. The arguments of aggregates are not part of it, because each has its own column. If the hash differs from the
// stored one, the Identity of the two versions decides whether the series continue. 0 stands for a spec without a carry.
type CarryMark uint32

// carriedAspects are the parts of a spec that a CarryMark covers.
var carriedAspects = []string{
	specfields.HashWhere, specfields.HashDerive, specfields.HashMap, specfields.HashFields,
	specfields.HashTime, specfields.HashGroups, specfields.HashWindow,
}

// MarkOfCarry returns the CarryMark of a spec, which is never 0.
func MarkOfCarry(p spec.Pipeline) CarryMark {
	// These two settings are in the text of the window, but do not change which sample is the last one.
	p.Window.Empty = false
	p.MaxGap = 0

	h := fnv.New32a()
	for _, a := range aspects {
		if slices.Contains(carriedAspects, a.name) {
			h.Write(append([]byte(a.text(p)), 0))
		}
	}
	return CarryMark(max(h.Sum32(), 1))
}

// Identity says which rows are in the state of a partition, whatever is computed from them. Unlike a Fingerprint, it
// depends only on what the spec really uses, and not on names or spelling. Each field is a hash. The whole Identity is
// zero if it is not known.
type Identity struct {
	// Frame covers groups, series, event time and windows. It also covers the position of the source in the spec,
	// although a source that has only moved counts as unchanged (see moveOf).
	Frame  uint32
	Rows   uint32 // covers where, unique, missing and the format
	Fields uint32 // covers which fields are taken
	Limits uint32 // covers max_groups, max_future, max_gap and min_sample_size
}
