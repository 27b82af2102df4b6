package records

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Remember adds fields that stored state knows to the layout of a topic, as if a record had brought them:
// a window may close before any record comes. It returns all fields of the layout.
func (s *Serde) Remember(topic string, fields []stream.Field) ([]stream.Field, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.of(topic)
	layout := t.layouts[t.source]
	had := len(layout.Fields)
	err := layout.Remember(fields)
	if len(layout.Fields) > had {
		clear(t.decoders[t.source])
		t.grew()
	}
	return slices.Clip(layout.Fields), err
}
