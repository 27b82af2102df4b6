package member

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
)

// restoreCarryFields tells the sinks and the worker which fields the carry has.
func (m *Membership) restoreCarryFields(positions []checkpoint.Position) (err error) {
	for i := range positions {
		for _, pos := range positions[i].Sizes() {
			if pos.Carry == nil {
				continue
			}
			source, _ := m.Plan.SourceOf(pos.Topic)
			if pos.Fields, err = m.Serde.Remember(pos.Topic, pos.Carry.Table.Fields(source)); err != nil {
				return err
			}
		}
	}
	return nil
}
