package member

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Checked notes how many partitions a topic had when the checks of a start admitted it.
func (p *Pipeline) Checked(topic string, partitions int) {
	p.checkedPartitions.Store(topic, partitions)
}

// checkNewPartitions returns a Stop if partitions that were added since have moved groups between shards. It has
// to come before their first commit: a start tells by the commits that partitions are new.
func (p *Pipeline) checkNewPartitions(asked []stream.Partition) error {
	for _, id := range asked {
		if had, ok := p.checkedPartitions.Load(id.Topic); ok {
			if err := planner.Open(p.Plan).CheckPartitions(id.Topic, had.(int), int(id.ID)+1); err != nil {
				return err
			}
		}
	}
	return nil
}
