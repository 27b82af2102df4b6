package stream

// ResultField is a field of the records that an Output describes. At most one of Group, Operation and Aggregate is
// set, and a field without any is a timestamp of sink.timestamps.
type ResultField struct {
	Name      string
	Group     *GroupField
	Aggregate *Aggregate
	Operation string
	Of        Field // what Operation is computed of
	Source    int   // the source of that field
}

// ResultFields lists the groups, the timestamps, the results of operations and the aggregates of an output, in this order.
// It leaves out time, window_size and count, which every result has, and the status of an update.
func (out Output) ResultFields() (all []ResultField) {
	for _, g := range out.Group {
		all = append(all, ResultField{Name: g.Name, Group: &g})
	}
	if out.Timestamps {
		all = append(all, ResultField{Name: StartField}, ResultField{Name: EndField})
	}
	for source, fields := range out.Sources {
		for _, f := range fields {
			for _, op := range out.Operations {
				all = append(all, ResultField{Name: out.Naming.Of(op.Name, f.Name), Operation: op.Name, Of: f, Source: source})
			}
		}
	}
	for _, a := range out.Aggregates {
		if !out.IsTimestamp(a) {
			all = append(all, ResultField{Name: a.Name, Aggregate: &a})
		}
	}
	return all
}

// IsTimestamp reports whether an aggregate is a bound of a session that is left out, because a timestamp of the same
// name is written instead.
func (out Output) IsTimestamp(a Aggregate) bool {
	return out.Timestamps && IsBound(a.Name)
}
