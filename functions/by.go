package functions

import "cmp"

const firstOfEqual = ". If several records tie, the one with the earliest event time is used"

var extremesBy = []Function{
	{
		Name: "min_by", Doc: "the value of x in the record with the smallest y",
		Formula: "the value of x where y equals `min(y)`" + firstOfEqual, Empty: noneOfNone, Source: "DuckDB min_by; " + eventTime,
		Example: "min_by(x, y) of 10 with 3, 20 with 1, 30 with 4 is 20",
		Unit:    SameUnit, Takes: ValueAndNumber, Kind: ExtentBy, TextKind: ExtentBy,
		Value: of((*extentBy).min), Text: textOf((*extentBy).minText),
		Traits: Traits{Safe, Ignored, Varies, Level},
	},
	{
		Name: "max_by", Doc: "the value of x in the record with the largest y",
		Formula: "the value of x where y equals `max(y)`" + firstOfEqual, Empty: noneOfNone, Source: "DuckDB max_by; " + eventTime,
		Example: "max_by(x, y) of 10 with 3, 20 with 1, 30 with 4 is 30",
		Unit:    SameUnit, Takes: ValueAndNumber, Kind: ExtentBy, TextKind: ExtentBy,
		Value: of((*extentBy).max), Text: textOf((*extentBy).maxText),
		Traits: Traits{Safe, Ignored, Varies, Level},
	},
}

// extentBy keeps the records with the smallest and the largest y. Among records with equal y it keeps the earliest by
// event time, and among those the one that was added first.
type extentBy struct {
	least, greatest ranked
	any             bool
}

// ranked is a record that extentBy keeps. Records are ranked by y, and then by the rest of y (see Rest).
type ranked struct {
	y, rest float64
	instant        // its value is x, or NaN if x is a string
	text    []byte // x, if that is a string
}

// Add uses each value as both x and y.
func (e *extentBy) Add(times []int64, values []float64) {
	e.AddRows(&Rows{Times: times[:len(values)], X: values, Y: values})
}

func (e *extentBy) AddRows(rows *Rows) {
	for i, y := range rows.Y {
		if e.any && y > e.least.y && y < e.greatest.y { // nearly always
			continue
		}
		r := ranked{y, restAt(rows.YRests, i), instant{rows.Times[i], rows.X[i]}, rows.text(i)}
		e.fold(&r, &r)
	}
}

func (e *extentBy) Merge(other Accumulator) {
	if o := other.(*extentBy); o.any {
		e.fold(&o.least, &o.greatest)
	}
}

// fold updates e with the extremes of records that were added after its own.
func (e *extentBy) fold(least, greatest *ranked) {
	if !e.any || least.beats(&e.least, -1) {
		e.least.set(least)
	}
	if !e.any || greatest.beats(&e.greatest, +1) {
		e.greatest.set(greatest)
	}
	e.any = true
}

// beats reports whether r should replace other as the record with the smallest y (direction -1) or the largest y
// (direction +1). If their y is equal, the earlier record wins.
func (r *ranked) beats(other *ranked, direction int) bool {
	order := cmp.Or(cmp.Compare(r.y, other.y), cmp.Compare(r.rest, other.rest))
	return order == direction || order == 0 && r.time < other.time
}

func (r *ranked) set(to *ranked) {
	r.y, r.rest, r.instant, r.text = to.y, to.rest, to.instant, append(r.text[:0], to.text...)
}

func (e *extentBy) Reset() {
	*e = extentBy{least: ranked{text: e.least.text[:0]}, greatest: ranked{text: e.greatest.text[:0]}}
}

func (e *extentBy) min() (float64, bool) { return e.read(&e.least) }

func (e *extentBy) max() (float64, bool) { return e.read(&e.greatest) }

func (e *extentBy) minText() []byte { return chosen(e.least.value, e.least.text) }

func (e *extentBy) maxText() []byte { return chosen(e.greatest.value, e.greatest.text) }

func (e *extentBy) read(r *ranked) (float64, bool) {
	if !e.any {
		return none()
	}
	return some(r.value)
}
