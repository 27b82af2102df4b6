package member

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
)

// This file prepares the series state, or carry, of partitions that are being assigned. The carry is the last sample of
// each series, which one window hands to the next. It was loaded from the state topic with the partitions' positions.

// restoreCarryFields tells the Serde, which encodes results, about the fields that the loaded carry has. It then sets
// the Fields of each position, for the worker. Both would otherwise learn of a field only from a record that has it,
// but a window may close before any record comes.
func (m *Membership) restoreCarryFields(positions []checkpoint.Position) error {
	for i := range positions {
		for _, pos := range positions[i].Sizes() { // A partition has one position for each window size.
			if pos.Carry == nil { // The plan keeps no series state.
				continue
			}
			// The carry's table has the fields of all sources of the spec, and this topic needs those of its own.
			// Remember returns all fields that the Serde now knows for that source.
			source, _ := m.Plan.SourceOf(pos.Topic)
			var err error
			pos.Fields, err = m.Serde.Remember(pos.Topic, pos.Carry.Table.Fields(source))
			if err != nil {
				return err
			}
		}
	}
	return nil
}
