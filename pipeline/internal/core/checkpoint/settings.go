package checkpoint

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/aggrun/aggrun/spec"
)

// Settings identify the parts of a spec that a deploy applies at once, though they change no result of a
// shard: what is read, and where and how it is written. Like a Fingerprint, they have one hash for each
// part, and a version with other Settings takes over at the committed-through time.
//
// They are apart from the Fingerprint because the first releases compare that, and store no Settings.
// Theirs are zero, and differ from none.
type Settings [len(settings)]uint32

// The names that Settings.Changed returns.
const (
	SettingSink   = "sink.topic"
	SettingFormat = "sink.format"
	SettingSchema = "sink.name, sink.namespace or sink.nulls"
	SettingTopics = "topics, regex, exclude or registry"
	SettingErrors = "late, on_error or dead_letter_topic"
	SettingLimits = "idle or max_samples"
)

// settings are stored in commits, in this order; Sections follow, so their number is fixed. A value that is written out equals its default.
var settings = [...]struct {
	name string
	text func(spec.Pipeline) string
}{
	{SettingSink, func(p spec.Pipeline) string { return p.Sink.Topic }},
	{SettingFormat, func(p spec.Pipeline) string { return string(cmp.Or(p.Sink.Format, spec.FormatAvro)) }},
	{SettingSchema, func(p spec.Pipeline) string {
		return fmt.Sprintf("%q %q %s", p.Sink.Name, p.Sink.Namespace, cmp.Or(p.Sink.Nulls, spec.NullsUnion))
	}},
	{SettingTopics, bySource(func(s spec.Source) string {
		return fmt.Sprintf("%q %q %q %q", slices.Sorted(slices.Values(s.Topics)), s.Regex, slices.Sorted(slices.Values(s.Exclude)), s.Registry)
	})},
	{SettingErrors, func(p spec.Pipeline) string {
		return fmt.Sprintf("%s %s %q", p.Late, p.OnError, cmp.Or(p.DeadLetters, p.Identity()+"-dead-letter"))
	}},
	{SettingLimits, func(p spec.Pipeline) string { return fmt.Sprint(p.Idle, p.MaxSamples) }},
}

// SettingsOf returns the Settings of a spec.
func SettingsOf(p spec.Pipeline) (s Settings) {
	for i, part := range settings {
		h := fnv.New32a()
		h.Write([]byte(part.text(p)))
		s[i] = max(h.Sum32(), 1)
	}
	return s
}

// Changed names the parts in which s and other are known to differ. So it tells without the old spec
// what a deploy changes:
//
//	SettingsOf(next).Changed(deployed.Settings)
//
// deployed has to be the checkpoint of a topic that both versions read: others may be older.
func (s Settings) Changed(other Settings) (names []string) {
	for i, part := range settings {
		if s[i] != other[i] && s[i] != 0 && other[i] != 0 {
			names = append(names, part.name)
		}
	}
	return names
}

// changed names all that differs between the version that made c, and the one with f and s.
func (c *Checkpoint) changed(f Fingerprint, s Settings) []string {
	return append(f.Changed(c.Fingerprint), s.Changed(c.Settings)...)
}

// TakesOtherRecords reports whether the version with f and s may use other records than the one that made
// c, because of a change of its spec. An upgrade of aggrun alone is none.
func TakesOtherRecords(c *Checkpoint, f Fingerprint, s Settings) bool {
	changed := c.changed(f, s)
	return f.effect(c.Fingerprint) >= onRecords && !slices.Contains(changed, correctedName) || slices.Contains(changed, SettingTopics)
}
