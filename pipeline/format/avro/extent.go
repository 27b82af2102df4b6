package avro

import "github.com/aggrun/aggrun/pipeline/format"

// extent is the number of bytes that the values of a type take.
type extent struct {
	min   int // at least; 0 only if every value takes none
	fixed int // exactly, or -1 if values differ
}

// boundless replaces every extent that is larger than a value may be.
const boundless = format.MaxValue + 1

var varying = extent{min: 1, fixed: -1}

var extents = map[format.Kind]extent{
	format.KindNull:    {0, 0},
	format.KindBoolean: {1, 1},
	format.KindFloat:   {4, 4},
	format.KindDouble:  {8, 8},
}

// sizes has the extents of types.
type sizes map[*format.Type]extent

// measure sets the extent of n and of all types in it.
func (all sizes) measure(n *format.Type) extent {
	if e, seen := all[n]; seen {
		return e
	}
	// A recursive record contains itself inside a union, array or map; otherwise it
	// would have no finite value. Each of these takes at least one byte.
	all[n] = varying
	e, ok := extents[n.Kind]
	switch {
	case ok:
	case n.Kind == format.KindFixed:
		e = extent{min(n.Size, boundless), min(n.Size, boundless)}
	case n.Kind == format.KindRecord:
		e = all.measureFields(n)
	case n.Kind == format.KindUnion:
		e = all.measureBranches(n)
	default:
		e = varying
		if n.Item != nil {
			all.measure(n.Item)
		}
	}
	all[n] = e
	return e
}

func (all sizes) measureFields(n *format.Type) extent {
	var sum extent
	for _, f := range n.Fields {
		e := all.measure(f.Type)
		sum.min = min(sum.min+e.min, boundless)
		if sum.fixed < 0 || e.fixed < 0 {
			sum.fixed = -1
		} else {
			sum.fixed = min(sum.fixed+e.fixed, boundless)
		}
	}
	return sum
}

// measureBranches adds the branch's index, at least one byte, to the smallest
// branch.
func (all sizes) measureBranches(n *format.Type) extent {
	least := boundless
	for _, b := range n.Branches {
		least = min(least, all.measure(b).min)
	}
	return extent{min: min(1+least, boundless), fixed: -1}
}
