package kafka

import (
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
)

// reportVanishedFields reports the fields that the spec names and that the records no longer have. A topic that has moved
// to another worker is left to that one, because this worker would never see the field come back.
func (r *run) reportVanishedFields(s *engine.Status) {
	if !s.Joined {
		return
	}
	owned := map[string]bool{}
	for _, shard := range s.Shards {
		for _, p := range shard.Partitions {
			owned[p.Topic] = true
		}
	}
	found, moved := r.work.Serde.VanishedFields(func(topic string) bool { return owned[topic] })
	for _, topic := range moved {
		r.problems.AbandonTopic(finding.FieldVanished, topic)
	}
	r.problems.Set(finding.FieldVanished, found...)
}
