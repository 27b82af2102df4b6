package records

import (
	"context"
	"fmt"
	"strconv"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file fills the columns of $key, and tells the start of a run what keys look like.

// keyPath is the path of the columns that hold the record's key.
const keyPath = "$key"

// keyRegistry returns the registry with the schemas of a source's keys, or nil.
func (s *Serde) keyRegistry(source int) *registry.Client {
	if s.source[source] == nil {
		return s.PlainKeys
	}
	return s.source[source]
}

// newKeys makes the decoder of a topic's keys. Binary keys are logged once for the topic.
func (s *Serde) newKeys(t topicShard) *Keys {
	k := NewKeys(s.keyRegistry(t.source), t.name)
	k.patience = s.Patience
	k.binary = func(advice string) {
		if t.health.binaryKeys.Swap(true) {
			return
		}
		f := finding.Problem(finding.KeysUndecoded, "Some keys of topic %s cannot be decoded, so $key contains their raw bytes. "+
			"For example, %s", t.name, words.Stop(advice))
		f = f.Quoting(advice, "one is not a string (`--format text` shows it, with advice)")
		s.Problems.Mention(s.atSource(t.source, f).On(t.name).With("reason", advice))
	}
	return k
}

// meta fills the columns of a row that hold the record's key as a string.
func (rs *rowDecoder) meta(b *stream.Batch, r *kgo.Record, row int) {
	var key []byte
	if len(rs.keys) > 0 && rs.err == nil {
		key, rs.err = rs.whole.Text(rs.ctx, r)
	}
	for _, c := range rs.keys {
		if key == nil || c.Form != stream.Key {
			b.Texts[c.Slot][row] = key
			continue
		}
		at := len(b.Arena)
		b.Arena = stream.AppendKeyText(b.Arena, key)
		b.Texts[c.Slot][row] = b.Arena[at:len(b.Arena):len(b.Arena)]
	}
}

// keySizes are the sizes of the integers that source.key can name, in bytes.
var keySizes = map[spec.KeyType]int{spec.KeyInt32: 4, spec.KeyInt64: 8}

// appendInteger appends a JSON object that has the integer in a key as its field "value".
func appendInteger(dst, key []byte, typ spec.KeyType) ([]byte, error) {
	switch {
	case len(key) == keySizes[typ]:
		return append(strconv.AppendInt(append(dst, `{"value":`...), integerOf(key), 10), '}'), nil
	case len(key) == 4 || len(key) == 8:
		return dst, fmt.Errorf("it has %d bytes, so it is not an %s; write `key: int%d` in the source", len(key), typ, 8*len(key))
	}
	return dst, fmt.Errorf("it has %s, so it is not an %s; remove the key setting from the source, "+
		"unless the keys are written by Kafka's integer serializers", words.Plural(len(key), "byte"), typ)
}

// SampleKeys decodes the keys of some records of a topic, and warns if they are binary. It returns their
// fields. It ignores the registry's errors, since the worker meets them again.
func (s *Serde) SampleKeys(ctx context.Context, topic string, of []*kgo.Record) (samples []Sample) {
	t, _ := s.look(topic)
	keys, typ := s.newKeys(t), s.plan.Spec.Sources[t.source].Key
	for _, r := range of {
		var fields []byte
		if typ != "" {
			fields, _ = appendInteger(nil, r.Key, typ)
		} else if !keys.lacks(r) {
			if key, err := keys.decode(ctx, r); err == nil && !key.binary {
				fields = key.fields
			}
		}
		if sample, ok, _ := SampleOf(fields, ""); ok {
			samples = append(samples, sample)
		}
	}
	return samples
}
