package records

import "github.com/aggrun/aggrun/pipeline/internal/format"

// Misfit returns why no record of a topic's schema could be decoded, or "" if they can. The serde must have learnt the
// schema, which has the source's names.
func Misfit(s *Serde, topic string, schema *format.Schema) (reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, reason = s.project(s.of(topic), schema, writerSchema{})
	return reason
}
