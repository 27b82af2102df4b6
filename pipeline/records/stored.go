package records

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// StoredLayout returns what s knows about the fields of a topic's shard, to be stored beside its state.
func StoredLayout(s *Serde, topic string) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.of(topic)
	return t.layouts[t.source].Stored()
}

// RestoreLayout adds what StoredLayout has returned in another process. It returns this process's number for
// each input of that one, and all fields that the shard now has.
func RestoreLayout(s *Serde, topic string, stored []byte) (inputs []int, fields []stream.Field, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.of(topic)
	layout := t.layouts[t.source]
	had := len(layout.Fields)
	if inputs, err = layout.Restore(stored); len(layout.Fields) > had {
		clear(t.decoders[t.source])
	}
	t.grew()
	return inputs, layout.Fields, err
}
