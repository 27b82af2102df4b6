package records

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// StoredLayout returns what s knows about the fields of a topic's shard, to be stored beside its state.
func (s *Serde) StoredLayout(topic string) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.of(topic)
	return t.layouts[t.source].Stored()
}

// RestoreLayout adds what StoredLayout has returned in another process. It returns all fields that the shard now
// has, as stream.Batch lists them.
func (s *Serde) RestoreLayout(topic string, stored []byte) (fields, quoted []stream.Field, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.of(topic)
	layout := t.layouts[t.source]
	had := len(layout.Fields)
	_, err = layout.Restore(stored)
	if len(layout.Fields) > had {
		clear(t.decoders[t.source])
	}
	t.grew()
	return layout.Fields, layout.Quoted, err
}
