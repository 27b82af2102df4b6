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
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Fingerprint identifies what a pipeline computes. It has one hash for each aspect of the spec
// that changes results, so that a difference can be named. Topics and sinks are in Settings.
// Connections and descriptions are in neither.
type Fingerprint [len(aspects)]uint32

// aspects are the parts of a spec that change results. The table of package specfields says which fields
// each of them covers, and so what its change does.
//
// Their order and the hashes of their texts are stored in commits. So a text must stay the same, byte for
// byte, for every spec that a release has accepted: a new field adds to it only if it is set.
var aspects = [...]struct {
	name string
	text func(spec.Pipeline) string
}{
	{specfields.HashWhere, bySource(func(s spec.Source) string {
		if u := s.Unique; u != nil {
			return fmt.Sprintf("%q unique %q %d", s.Where, u.By, u.Within)
		}
		return s.Where
	})},
	{specfields.HashDerive, bySource(func(s spec.Source) string { return fmt.Sprintf("%q", s.Derive) })},
	{specfields.HashMap, bySource(func(s spec.Source) string { return sortedMap(s.Map) })},
	{specfields.HashFields, bySource(func(s spec.Source) string {
		text := fmt.Sprintf("%q %q", s.Fields, s.ExcludeFields)
		if !s.NeedsRegistry() {
			text += " " + string(s.Format)
		}
		if f := s.Schema; f != nil {
			text += fmt.Sprintf(" schema %q %q %q", f.Message, f.Content, f.Imports) // maps are printed in order
		}
		if s.Histograms {
			text += " histograms"
		}
		if s.Key != "" {
			text += " key " + string(s.Key)
		}
		if s.Within != "" {
			text += fmt.Sprintf(" within %q", s.Within)
		}
		return text
	})},
	{specfields.HashTime, bySource(func(s spec.Source) string {
		if s.Time == nil {
			return ""
		}
		text := fmt.Sprintf("%q %s", s.Time.Field, s.Time.Unit) + specfields.ZoneText(*s.Time)
		if s.Within != "" {
			text += fmt.Sprintf(" within %q", s.Within)
		}
		if slices.ContainsFunc(s.Derive, func(n spec.Named) bool { return n.Name == s.Time.Field }) {
			text += fmt.Sprintf(" derive %q", s.Derive)
		}
		return text
	})},
	{specfields.HashGroups, func(p spec.Pipeline) string {
		text := fmt.Sprintf("%q", p.GroupBy)
		if slices.ContainsFunc(p.GroupBy, func(name string) bool { _, ok := stream.ObjectOf(name); return ok }) {
			text += " entries" // earlier releases take tags.* for the name of a field
		}
		if len(p.Without) > 0 {
			text += fmt.Sprintf(" without %q", p.Without)
		}
		if len(p.Series) > 0 {
			text += fmt.Sprintf(" series %q", p.Series)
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
		text := fmt.Sprint(p.Window.Size, cmp.Or(p.Window.Advance, p.Window.Size), p.Window.Offset) + string(p.Window.Unit)
		if zone := p.Window.Timezone; zone != nil {
			text += " " + zone.String()
		}
		return text + gapText(p)
	}},
	{specfields.HashGrace, func(p spec.Pipeline) string { return p.Window.Grace.String() }},
	{specfields.HashOperations, func(p spec.Pipeline) string { return fmt.Sprintf("%q", p.Operations) }},
	{specfields.HashAggregates, func(p spec.Pipeline) string {
		if p.Baseline == spec.BaselineZero {
			return fmt.Sprintf("%q baseline zero", p.Aggregates)
		}
		return fmt.Sprintf("%q", p.Aggregates)
	}},
	{specfields.HashSmallSample, func(p spec.Pipeline) string {
		return fmt.Sprint(p.MinSample, p.SmallSample)
	}},
	{specfields.HashMaxFuture, func(p spec.Pipeline) string { return p.MaxFuture.String() }},
	{specfields.HashMaxGroups, func(p spec.Pipeline) string {
		if len(p.GroupBy)+len(p.Without)+len(p.Series) == 0 {
			return ""
		}
		return fmt.Sprint(p.MaxGroups)
	}},
	{specfields.HashRollups, alone},
	{specfields.HashSharedSink, func(p spec.Pipeline) string {
		text := fmt.Sprint(strings.Contains(p.Sink.Topic, stream.Placeholder))
		if stream.Captures.MatchString(p.Sink.Topic) {
			text += p.Sink.Topic + bySource(func(s spec.Source) string { return s.Regex })(p)
		}
		return text
	}},
	{specfields.HashShard, func(p spec.Pipeline) string { return fmt.Sprint(p.Shard, p.Partitioner) }},
}

// gapText is what a spec says about the time without records. It is empty if it says nothing.
func gapText(p spec.Pipeline) (text string) {
	if p.Window.Empty {
		text = " empty"
	}
	if p.MaxGap > 0 {
		text += " max_gap " + p.MaxGap.String()
	}
	return text
}

// bySource gives the text of an aspect that each source has.
func bySource(text func(spec.Source) string) func(spec.Pipeline) string {
	return func(p spec.Pipeline) string {
		var all strings.Builder
		for _, s := range p.Sources {
			fmt.Fprintf(&all, "%q\n", text(s))
		}
		return all.String()
	}
}

// alone is the text of rollups. A fingerprint is that of one window size, which other sizes do not affect.
func alone(spec.Pipeline) string { return "" }

// FingerprintOf identifies what a spec computes.
func FingerprintOf(p spec.Pipeline) (f Fingerprint) {
	for i, a := range aspects {
		h := fnv.New32a()
		h.Write([]byte(a.text(p)))
		f[i] = h.Sum32()
	}
	if corrected(p) {
		f[correctedAspect] ^= correctedMask
	}
	return f
}

// Changed names the aspects in which f and other differ. The mark of corrected rules is named only if
// nothing else differs, since it also comes and goes with the features that a spec uses.
func (f Fingerprint) Changed(other Fingerprint) []string {
	var names []string
	for i, a := range aspects {
		if f[i] != other[i] && (i != correctedAspect || f[i]^correctedMask != other[i]) {
			names = append(names, a.name)
		}
	}
	if names == nil && f != other {
		return []string{OtherRelease}
	}
	return names
}

// effect is the largest of the changes from other to f.
func (f Fingerprint) effect(other Fingerprint) (e specfields.Effect) {
	for i, a := range aspects {
		if f[i] != other[i] {
			e = max(e, specfields.EffectOf(a.name))
		}
	}
	return e
}

// String is the fingerprint in hexadecimal digits, eight for each aspect.
func (f Fingerprint) String() string {
	var b []byte
	for _, h := range f {
		b = binary.BigEndian.AppendUint32(b, h)
	}
	return hex.EncodeToString(b)
}

// ParseFingerprint reads what String gives. A text from another release of aggrun may have fewer
// aspects, or more. Additional ones are left out.
func ParseFingerprint(text string) (f Fingerprint, err error) {
	b, err := hex.DecodeString(text)
	for i := range f {
		if 4*i+4 <= len(b) {
			f[i] = binary.BigEndian.Uint32(b[4*i:])
		}
	}
	return f, err
}

func sortedMap(m map[string]string) string {
	pairs := make([]string, 0, len(m))
	for k, v := range m {
		pairs = append(pairs, fmt.Sprintf("%q:%q", k, v))
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}
