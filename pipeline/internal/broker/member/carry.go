package member

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
)

// recall tells the sinks and the worker which fields the carry has, and logs where it begins anew.
func (m *Membership) recall(positions []checkpoint.Position) (err error) {
	told := map[*checkpoint.Carry]bool{}
	for i := range positions {
		for size, pos := range positions[i].Sizes() {
			if pos.Carry == nil {
				continue
			}
			source, _ := m.Plan.SourceOf(pos.Topic)
			if pos.Fields, err = m.Serde.Remember(pos.Topic, pos.Carry.Table.Fields(source)); err != nil {
				return err
			}
			if pos.Carry.Baselines != "" && !told[pos.Carry] {
				m.Log.Warn("series begin anew: the next sample of each is a baseline, no value is held until then, and no group is known",
					"shard", m.Plan.Sizes()[size].Shard(pos.Partition), "because", pos.Carry.Baselines)
			}
			told[pos.Carry] = true
		}
	}
	return nil
}
