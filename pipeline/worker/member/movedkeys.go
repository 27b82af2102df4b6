package member

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file notices partitions that are added to a source topic while the pipeline runs.
//
// That matters if each partition is aggregated by itself, as a shard of its own, and only a record's key decides its
// partition. With more partitions, producers send some keys elsewhere. Two shards would then each write a part of the
// same window under the same key.

// Checked notes how many partitions a topic had when the checks of a start admitted it.
func (p *Pipeline) Checked(topic string, partitions int) {
	p.checkedPartitions.Store(topic, partitions)
}

// checkNewPartitions returns a Stop, an error that a new membership does not cure, if one of the asked partitions was
// added after its topic was checked, and keys may have moved between shards because of that.
//
// It has to be called before the first commit of such a partition. A start recognises a new partition by its lack of a
// commit, so the next start would not notice it any more.
func (p *Pipeline) checkNewPartitions(asked []stream.Partition) error {
	for _, id := range asked {
		checked, ok := p.checkedPartitions.Load(id.Topic)
		if !ok {
			continue
		}
		hasAtLeast := int(id.ID) + 1 // Partitions are numbered from 0.
		// CheckPartitions objects only if the topic has grown, and the record's key alone decides the shard.
		if err := p.Plan.CheckPartitions(id.Topic, checked.(int), hasAtLeast); err != nil {
			return err
		}
	}
	return nil
}
