package checkpoint

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/internal/stabletext"
	"github.com/aggrun/aggrun/spec"
)

// This file hashes the parts of a spec that say what is read, and where and how it is written. Each commit stores these
// hashes beside the Fingerprint, which covers the parts that change results. hashes.go compares them with the others.

// Settings identify the parts of a spec that change no result of a shard (the partitions that are aggregated together),
// but that a deploy still has to apply at once. Like a Fingerprint, they have one hash for each part. A version with
// other Settings takes over after the last window that is final.
//
// They are kept apart from the Fingerprint because the first releases compare that, and store no Settings. In their
// commits all hashes are 0, which counts as equal to any other hash. A real hash is never 0.
type Settings [len(settings)]uint32

// settings lists the parts, each with the text that is hashed. Commits store the hashes in this order, and the Sections
// follow directly, so neither the order nor the number of parts can change. A value that is written out in the spec has
// the same text as its default, except that the default of idle has the text of its least value.
var settings = [...]struct {
	name string
	text func(spec.Pipeline) string
}{
	{specfields.HashSink, func(p spec.Pipeline) string { return p.Sink.Topic }},
	{specfields.HashSinkFormat, func(p spec.Pipeline) string { return string(cmp.Or(p.Sink.Format, spec.FormatAvro)) }},
	{specfields.HashSinkSchema, func(p spec.Pipeline) string {
		nulls := cmp.Or(p.Sink.Nulls, spec.NullsUnion)
		return stabletext.Sprintf("%q %q %s", p.Sink.Name, p.Sink.Namespace, nulls) + laterSettingsText(p.Sink)
	}},
	{specfields.HashTopics, bySource(func(s spec.Source) string {
		topics := slices.Sorted(slices.Values(s.Topics))
		excluded := slices.Sorted(slices.Values(s.Exclude))
		return stabletext.Sprintf("%q %q %q %q", topics, s.Regex, excluded, s.Registry)
	})},
	{specfields.HashErrors, func(p spec.Pipeline) string {
		return stabletext.Sprintf("%s %s %q", p.Late, p.OnError, cmp.Or(p.DeadLetters, p.Identity()+"-dead-letter"))
	}},
	{specfields.HashLimits, func(p spec.Pipeline) string { return fmt.Sprint(p.LeastIdle(), p.MaxSamples) }},
}

// topicsSetting is the index of specfields.HashTopics in settings.
const topicsSetting = 3

// topicsHash returns the hash that says which topics each source reads, or 0 if the commit has none.
func (s Settings) topicsHash() uint32 { return s[topicsSetting] }

// laterSettingsText returns the text of the settings of a sink that the first release did not have. Each adds to it only
// if it is set, so that other specs keep their hashes.
func laterSettingsText(s spec.Sink) string {
	var text string
	if s.Fields != "" {
		text += " fields " + s.Fields
	}
	text += SinkTimeText(s)
	if s.Timestamps {
		text += " timestamps"
	}
	for _, name := range slices.Sorted(maps.Keys(s.Types)) {
		text += stabletext.Sprintf(" type %q %s", name, s.Types[name])
	}
	return text
}

// SettingsOf returns the Settings of a spec.
func SettingsOf(p spec.Pipeline) Settings {
	var s Settings
	for i, part := range settings {
		h := fnv.New32a()
		h.Write([]byte(part.text(p)))
		s[i] = max(h.Sum32(), 1)
	}
	return s
}

// Changed returns the names of the parts in which s and other are known to differ. So it tells what a deploy changes,
// without the old spec:
//
//	SettingsOf(next).Changed(deployed.Settings)
//
// deployed has to be the checkpoint of a topic that both versions read, because those of other topics may be older.
func (s Settings) Changed(other Settings) []string {
	var names []string
	for i, part := range settings {
		bothKnown := s[i] != 0 && other[i] != 0
		if bothKnown && s[i] != other[i] {
			names = append(names, part.name)
		}
	}
	return names
}

// changedHashes returns the names of all hashes that differ between the version that made c and the one with f and s.
func (c *Checkpoint) changedHashes(f Fingerprint, s Settings) []string {
	return append(f.Changed(c.Fingerprint), s.Changed(c.Settings)...)
}

// TakesOtherRecords reports whether the version with f and s may use other records than the one that made c, because
// its spec has changed. An upgrade of aggrun alone does not count. The checks before a start use it to keep a version
// that cannot use its records from replacing one that works.
func (c *Checkpoint) TakesOtherRecords(f Fingerprint, s Settings) bool {
	changed := c.changedHashes(f, s)
	// Effects from Records on can change which records are in a window.
	otherRecords := f.effect(c.Fingerprint) >= specfields.Records
	otherTopics := slices.Contains(changed, specfields.HashTopics)
	return otherRecords && !onlyUpgraded(c.Fingerprint, f) || otherTopics
}
