package checkpoint

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/spec"
)

// Settings identify the parts of a spec that a deploy applies at once, though they change no result of a
// shard: what is read, and where and how it is written. Like a Fingerprint, they have one hash for each
// part, and a version with other Settings takes over at the committed-through time.
//
// They are apart from the Fingerprint because the first releases compare that, and store no Settings.
// Theirs are zero, and differ from none.
type Settings [len(settings)]uint32

// settings are stored in commits, in this order; Sections follow, so their number is fixed. A value that is written out equals its default.
var settings = [...]struct {
	name string
	text func(spec.Pipeline) string
}{
	{specfields.HashSink, func(p spec.Pipeline) string { return p.Sink.Topic }},
	{specfields.HashSinkFormat, func(p spec.Pipeline) string { return string(cmp.Or(p.Sink.Format, spec.FormatAvro)) }},
	{specfields.HashSinkSchema, func(p spec.Pipeline) string {
		return fmt.Sprintf("%q %q %s", p.Sink.Name, p.Sink.Namespace, cmp.Or(p.Sink.Nulls, spec.NullsUnion)) + fieldsText(p.Sink)
	}},
	{specfields.HashTopics, bySource(func(s spec.Source) string {
		return fmt.Sprintf("%q %q %q %q", slices.Sorted(slices.Values(s.Topics)), s.Regex, slices.Sorted(slices.Values(s.Exclude)), s.Registry)
	})},
	{specfields.HashErrors, func(p spec.Pipeline) string {
		return fmt.Sprintf("%s %s %q", p.Late, p.OnError, cmp.Or(p.DeadLetters, p.Identity()+"-dead-letter"))
	}},
	{specfields.HashLimits, func(p spec.Pipeline) string { return fmt.Sprint(p.Idle, p.MaxSamples) }},
}

// topicsSetting is the index of specfields.HashTopics in settings.
const topicsSetting = 3

// fieldsText is empty unless sink.fields is set.
func fieldsText(s spec.Sink) string {
	if s.Fields == "" {
		return ""
	}
	return " fields " + s.Fields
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
	return f.effect(c.Fingerprint) >= specfields.Records && !slices.Contains(changed, OtherRelease) || slices.Contains(changed, specfields.HashTopics)
}

// ResultVersion returns a hash, which is not 0, of all in a spec that changes the record of a result: its
// fingerprint, and the fields whose effect is specfields.Encoding. A backfill stores it in a header of each result.
func ResultVersion(f Fingerprint, sink spec.Sink) uint32 {
	h := fnv.New32a()
	fmt.Fprintf(h, "%s %q %q %q %q%s", f, sink.Format, sink.Name, sink.Namespace, sink.Nulls, fieldsText(sink))
	return max(h.Sum32(), 1)
}
