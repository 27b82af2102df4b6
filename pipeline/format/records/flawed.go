package records

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file handles records that are wrong before their value is read: they have no usable timestamp, or
// are not in the partition of their key. where comes first for these too.

// errFlawed keeps the objects of such a record from becoming rows.
var errFlawed = errors.New("the record is only read for where")

// decodeFlawed decodes the record at a place that is bad for a reason, or, if that is "", may be misplaced.
func (d *Decoder) decodeFlawed(ctx context.Context, place int, at int64, r *kgo.Record, reason string) error {
	left, err := d.leaveOut(ctx, place, r)
	if err == nil && !left && reason == "" {
		reason, err = d.serde.misplaced(d.rows.topic, r)
	}
	switch {
	case err != nil || left:
		return err
	case reason != "":
		d.rows.bad(r, reason).Objects = d.rows.objectsIn(r)
		return nil
	}
	return d.gather(ctx, place, at, r)
}

// leaveOut adds the record at a place to the batch if it is a deletion, or if where leaves it out. It
// reports whether it did.
func (d *Decoder) leaveOut(ctx context.Context, place int, r *kgo.Record) (bool, error) {
	rs := &d.rows
	if source := rs.deriver.source; source.Where == nil && source.Spec.Within == "" {
		return false, nil
	}
	rs.decode()
	rs.flawed = true
	err := d.gather(ctx, place, 0, r)
	rs.decode()
	if rs.flawed = false; err != nil || rs.err != nil {
		return false, cmp.Or(err, rs.err)
	}
	last := len(rs.batch.Bad) - 1
	if rs.batch.Bad[last].LeftOut {
		return true, nil
	}
	rs.batch.Bad = rs.batch.Bad[:last]
	return false, nil
}
