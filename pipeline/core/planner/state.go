package planner

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/internal/stabletext"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file says which plans have state, and where it is kept.

// statePrefix begins the name of every state topic. Patterns of sources do not match such topics.
const statePrefix = "aggrun-state."

var notInTopics = regexp.MustCompile(`[^a-zA-Z0-9._-]`)

// StateTopic returns the name of a consumer group's state topic. The name of a group can be longer than
// that of a topic, and have other characters.
func StateTopic(group string) string {
	const longest = 200
	name := notInTopics.ReplaceAllString(group, "_")
	if name != group || len(name) > longest {
		name = fmt.Sprintf("%.*s-%08x", longest, name, crc32.ChecksumIEEE([]byte(group)))
	}
	return statePrefix + name
}

// UsesState reports whether the plan may write to its state topic.
func (p *Plan) UsesState() bool {
	return slices.ContainsFunc(p.Sizes(), func(size *Plan) bool { return size.Carries || size.Snapshots.Enabled })
}

// Retention returns how long sources have to keep their records: for replay alone, and with snapshots, ns. It
// does not allow for the default wait, which gives way to a retention below WaitRetention.
func (p *Plan) Retention() (replay, least int64) {
	for _, size := range p.Sizes() {
		need := size.replayRetention(size.LeastGrace)
		if replay = max(replay, need); size.Snapshots.Enabled {
			need = checkpoint.Minute
		}
		least = max(least, need)
	}
	within := p.LongestWithin() // the rows that unique remembers come before those of open windows
	return stream.Plus(replay, within), stream.Plus(least, within)
}

// replayRetention returns how long sources have to keep the records of one window size under a grace period, ns.
func (p *Plan) replayRetention(grace int64) int64 {
	lengths := int64(4)
	if p.Spec.Window.Kind() == spec.KindSessions { // they are the longest only at worst
		lengths = 2
	}
	return stream.Times(lengths, stream.Plus(int64(p.Spec.Window.Longest()), grace))
}

// Snapshots says when the open windows of a partition are saved.
type Snapshots struct {
	Enabled     bool
	First, Next int64 // the records that a shard may have to read again without a snapshot, and with one
	Gap         int64 // the least time between snapshots that retention asks for, ns

	label uint64
}

// longWindow is the size from which windows have snapshots. Shorter ones never use the state topic.
const longWindow = 10 * checkpoint.Minute

// compileSnapshots needs the inputs.
func (p *Plan) compileSnapshots(o Options) {
	p.Snapshots = Snapshots{
		Enabled: p.Spec.Window.Kind() == spec.KindClock && (int64(p.Spec.Window.Size) >= longWindow || o.Snapshots),
		First:   5_000_000, Next: 500_000, Gap: 10e9,
		label: p.Fingerprint.SnapshotLabel(p.shape(p.Inputs)),
	}
}

// shape describes what group states hold. min_sample_size decides whether they keep their first values.
func (p *Plan) shape(inputs []input) string {
	shape := fmt.Sprintf("%d %d", p.Spec.StoredMinSample(), p.Kinds)
	for _, in := range inputs {
		shape += stabletext.Sprintf("\n%q %d %t %t %d", in.of, in.Kinds, in.Text, in.Mixed, in.rests)
	}
	return shape
}

// SnapshotLabel identifies the snapshots of a topic that this plan can continue from without their description.
func (p *Plan) SnapshotLabel(topic string) uint64 {
	source, _ := p.SourceOf(topic)
	return p.Snapshots.label + uint64(source)
}

// LabelUnder is the SnapshotLabel of a version that has another fingerprint, and the same accumulators.
func (p *Plan) LabelUnder(topic string, other checkpoint.Fingerprint) uint64 {
	source, _ := p.SourceOf(topic)
	return other.SnapshotLabel(p.shape(p.Inputs[:p.undescribedInputs()])) + uint64(source)
}

// LimitsReplay reports whether a restart is refused beyond max_replay. With snapshots, a long replay is the way
// out when one is lost, so only a limit that the spec sets counts.
func (p *Plan) LimitsReplay() bool {
	return !p.Snapshots.Enabled || specfields.SetsMaxReplay(p.Spec)
}
