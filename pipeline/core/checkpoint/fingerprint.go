package checkpoint

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/internal/stabletext"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file hashes the parts of a spec that change results. Each commit stores these hashes, so that a worker can tell
// whether another version of the pipeline has made it, and in what that version differs. Each part, called an aspect, is
// written as a text, and the text is hashed. Nobody ever reads the texts. hashes.go compares this hash with the others.

// Fingerprint identifies what a pipeline computes. It has one hash for each aspect of the spec that changes results, so
// that a difference can be named. Topics and sinks are in Settings. Connections and descriptions are in neither.
type Fingerprint [len(aspects)]uint32

// aspects are the parts of a spec that change results. The table of package specfields says which fields each of them
// covers, and so what its change does.
//
// Their order and the hashes of their texts are stored in commits. So a text must stay the same, byte for byte, for
// every spec that a release has accepted. That is why a new field adds to a text only if it is set.
var aspects = [...]struct {
	name string
	text func(spec.Pipeline) string
}{
	{specfields.HashWhere, bySource(func(s spec.Source) string {
		text := s.Where
		if u := s.Unique; u != nil {
			text = stabletext.Sprintf("%q unique %q %d", s.Where, u.By, u.Within)
		}
		if len(s.Missing) > 0 {
			text = stabletext.Sprintf("%q missing %s", text, specfields.MissingText(s))
		}
		return text
	})},
	{specfields.HashDerive, bySource(func(s spec.Source) string {
		text := stabletext.Sprintf("%q", s.Derive)
		for _, l := range s.Lookups {
			text += stabletext.Sprintf(" lookup %q since %q", l.Name, l.Since)
			for _, key := range l.Key {
				text += stabletext.Sprintf(" key %q %q", key.Column, key.Field)
			}
		}
		return text
	})},
	{specfields.HashMap, bySource(func(s spec.Source) string { return sortedMap(s.Map) })},
	{specfields.HashFields, bySource(func(s spec.Source) string {
		text := stabletext.Sprintf("%q %q", s.Fields, s.ExcludeFields)
		if !s.NeedsRegistry() { // The formats that use a schema registry all have the same text.
			text += " " + string(s.Format)
		}
		if f := s.Schema; f != nil {
			text += stabletext.Sprintf(" schema %q %q %q", f.Message, f.Content, f.Imports) // fmt sorts the keys of maps.
		}
		if s.Histograms {
			text += " histograms"
		}
		if s.Booleans {
			text += " booleans"
		}
		if s.Key != "" {
			text += " key " + string(s.Key)
		}
		if s.Within != "" {
			text += stabletext.Sprintf(" within %q", s.Within)
		}
		return text
	})},
	{specfields.HashTime, bySource(func(s spec.Source) string {
		if s.Time == nil {
			return ""
		}
		text := stabletext.Sprintf("%q %s", s.Time.Field, s.Time.Unit) + specfields.ZoneText(*s.Time)
		if s.Within != "" {
			text += stabletext.Sprintf(" within %q", s.Within)
		}
		// If the time is a derived field, a change of any derived field may change event times.
		timeIsDerived := slices.ContainsFunc(s.Derive, func(n spec.Named) bool { return n.Name == s.Time.Field })
		if timeIsDerived {
			text += stabletext.Sprintf(" derive %q", s.Derive)
		}
		return text
	})},
	{specfields.HashGroups, func(p spec.Pipeline) string {
		text := stabletext.Sprintf("%q", p.GroupBy)
		// A name such as tags.* stands for all entries of an object. Earlier releases take it for the name of a field,
		// and so compute other groups from the same spec.
		groupsByEntries := slices.ContainsFunc(p.GroupBy, func(name string) bool {
			_, ok := stream.ObjectOf(name)
			return ok
		})
		if groupsByEntries {
			text += " entries"
		}
		if len(p.Without) > 0 {
			text += stabletext.Sprintf(" without %q", p.Without)
		}
		if len(p.Series) > 0 {
			text += stabletext.Sprintf(" series %q", p.Series)
		}
		return text
	}},
	{specfields.HashWindow, func(p spec.Pipeline) string {
		if p.Window.Kind() == spec.KindSpans {
			return spansText(p)
		}
		if p.Window.Kind() == spec.KindSessions {
			return fmt.Sprint("session ", p.Window.Session, p.Window.Max)
		}
		advance := cmp.Or(p.Window.Advance, p.Window.Size)
		text := fmt.Sprint(p.Window.Size, advance, p.Window.Offset) + string(p.Window.Unit)
		if zone := p.Window.Timezone; zone != nil {
			text += " " + zone.String()
		}
		return text + gapText(p)
	}},
	{specfields.HashGrace, func(p spec.Pipeline) string { return p.Window.LeastGrace().String() }},
	{specfields.HashOperations, func(p spec.Pipeline) string { return stabletext.Sprintf("%q", p.Operations) }},
	{specfields.HashAggregates, func(p spec.Pipeline) string {
		text := stabletext.Sprintf("%q", p.Aggregates) + havingText(p)
		if p.Baseline == spec.BaselineZero {
			text += " baseline zero"
		}
		for i, s := range p.Sources {
			if s.IgnoreStartTimes {
				text += fmt.Sprintf(" no start times in source %d", i)
			}
		}
		return text
	}},
	{specfields.HashSmallSample, func(p spec.Pipeline) string {
		return fmt.Sprint(p.StoredMinSample(), p.SmallSample)
	}},
	{specfields.HashMaxFuture, func(p spec.Pipeline) string { return p.MaxFuture.String() }},
	{specfields.HashMaxGroups, func(p spec.Pipeline) string {
		if len(p.GroupBy)+len(p.Without)+len(p.Series) == 0 {
			return "" // There is only one group, so the limit changes nothing.
		}
		return fmt.Sprint(p.MaxGroups)
	}},
	// A fingerprint is that of one window size, which other sizes do not affect. Only WithRollups adds the rollups to
	// this hash, so in a commit it stands for the rows of lookup tables alone.
	{specfields.HashTables, tablesText},
	{specfields.HashSharedSink, func(p spec.Pipeline) string {
		// What counts is which source topics share a sink, and not what the sink is called. With {topic} in its name,
		// each has its own. With captures such as {1}, that depends on the whole name and on the regular expressions.
		text := fmt.Sprint(strings.Contains(p.Sink.Topic, stream.Placeholder))
		if stream.Captures.MatchString(p.Sink.Topic) {
			text += p.Sink.Topic + bySource(func(s spec.Source) string { return s.Regex })(p)
		}
		return text
	}},
	{specfields.HashShard, func(p spec.Pipeline) string { return fmt.Sprint(p.Shard, p.Partitioner) }},
}

// tablesText returns the digests of the rows of all lookup tables. It is empty if there are none.
func tablesText(p spec.Pipeline) string {
	text := ""
	for _, s := range p.Sources {
		for _, l := range s.Lookups {
			text += l.Table.Digest().String()
		}
	}
	return text
}

// gapText returns the text of the settings for times without records, which are window.empty and max_gap. It is empty
// if neither is set.
func gapText(p spec.Pipeline) string {
	text := ""
	if p.Window.Empty {
		text = " empty"
	}
	if p.MaxGap > 0 {
		text += " max_gap " + p.MaxGap.String()
	}
	return text
}

// bySource turns the text of one source into that of a pipeline, which has a line for each source, in the order of the
// spec.
func bySource(text func(spec.Source) string) func(spec.Pipeline) string {
	return func(p spec.Pipeline) string {
		var all strings.Builder
		for _, s := range p.Sources {
			stabletext.Fprintf(&all, "%q\n", text(s))
		}
		return all.String()
	}
}

// FingerprintOf returns the fingerprint of a spec.
func FingerprintOf(p spec.Pipeline) Fingerprint {
	var f Fingerprint
	for i := range aspects {
		f[i] = hashOfAspect(i, p)
	}
	// If earlier releases compute other results from this spec, they must not have the same fingerprint. So one hash is
	// changed by a fixed mask. corrections.go says which features have rules that a release has corrected.
	if corrected(p) {
		f[correctedAspect] ^= correctedMask
	}
	if recounted(p) {
		f[correctedAspect] ^= recountedMask
	}
	return f
}

func hashOfAspect(index int, p spec.Pipeline) uint32 {
	h := fnv.New32a()
	h.Write([]byte(aspects[index].text(p)))
	return h.Sum32()
}

// Changed returns the names of the aspects in which f and other differ, or nil if they are equal. An aspect can cover
// several settings, so messages pass these names through NameChanges.
//
// A hash that differs only by the mask for corrected rules is not named, because the mask also comes and goes with the
// features that a spec uses. But if nothing else differs, the result is OtherRelease.
func (f Fingerprint) Changed(other Fingerprint) []string {
	var names []string
	for i, a := range aspects {
		onlyMaskDiffers := i == correctedAspect && onlyMasksDiffer(f[i], other[i])
		if f[i] != other[i] && !onlyMaskDiffers {
			names = append(names, a.name)
		}
	}
	if names == nil && f != other {
		return []string{OtherRelease}
	}
	return names
}

// effect returns the most drastic effect that the change from other to f can have on a running pipeline. It is
// specfields.Nothing if they are equal. Callers compare it with the upper end of the scale: Results (the same records
// give other results), Records (windows have other records), Times (other event times) and Shards (other shards).
func (f Fingerprint) effect(other Fingerprint) specfields.Effect {
	// The mask for counters comes and goes with these functions, and adding or removing one changes no window's records.
	if f[correctedAspect]^recountedMask == other[correctedAspect] {
		changed := f.Changed(other)
		if slices.Contains(changed, specfields.HashOperations) || slices.Contains(changed, specfields.HashAggregates) {
			f[correctedAspect] = other[correctedAspect]
		}
	}
	most := specfields.Nothing
	for i, a := range aspects {
		if f[i] != other[i] {
			most = max(most, specfields.EffectOf(a.name))
		}
	}
	return most
}

// String returns the fingerprint in hexadecimal digits, eight for each aspect.
func (f Fingerprint) String() string {
	var b []byte
	for _, h := range f {
		b = binary.BigEndian.AppendUint32(b, h)
	}
	return hex.EncodeToString(b)
}

// ParseFingerprint parses the text that String returns. A text from another release of aggrun may have fewer aspects,
// or more. Missing hashes are 0, and additional ones are left out. Each hash has wordSize (4) bytes.
func ParseFingerprint(text string) (Fingerprint, error) {
	var f Fingerprint
	b, err := hex.DecodeString(text)
	for i := range f {
		if wordSize*(i+1) <= len(b) {
			f[i] = binary.BigEndian.Uint32(b[wordSize*i:])
		}
	}
	return f, err
}

// sortedMap returns the text of a map, which does not depend on the order of its entries.
func sortedMap(m map[string]string) string {
	pairs := make([]string, 0, len(m))
	for k, v := range m {
		pairs = append(pairs, stabletext.Sprintf("%q:%q", k, v))
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}
