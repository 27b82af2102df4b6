package simulation

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// letterBox holds the dead letters of a transaction that are not accounted for yet.
type letterBox struct {
	letters []stream.DeadLetter
	shared  bool // other window sizes have the same letters, so that of a late record may say why one of them has refused it
}

// ground is the reason why a record is set aside.
type ground int

const (
	unusable ground = iota
	tooLate
	tooManyGroups
)

func groundOf(d stream.DeadLetter) ground {
	switch {
	case strings.HasPrefix(d.Reason, "late"):
		return tooLate
	case strings.Contains(d.Reason, "max_groups"):
		return tooManyGroups
	}
	return unusable
}

func (b *letterBox) index(id stream.Partition, offset int64, why ground) int {
	return slices.IndexFunc(b.letters, func(d stream.DeadLetter) bool {
		return d.Partition == id && d.Offset == offset && d.Record == any(offset) && (groundOf(d) == why || why == tooLate && groundOf(d) == tooManyGroups && b.shared)
	})
}

// refuses reports whether a record was refused as bad.
func (b *letterBox) refuses(id stream.Partition, offset int64) bool {
	return b.index(id, offset, unusable) >= 0
}

func (b *letterBox) take(id stream.Partition, offset int64, why ground) bool {
	i := b.index(id, offset, why)
	if i >= 0 {
		b.letters = slices.Delete(b.letters, i, i+1)
	}
	return i >= 0
}
