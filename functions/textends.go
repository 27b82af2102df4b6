package functions

// textEnds is like ends for values that may be strings. For a string, the embedded ends holds NaN as the value.
type textEnds struct {
	ends
	firstText, lastText []byte
}

func (e *textEnds) AddRows(rows *Rows) {
	if len(rows.Times) == 0 {
		return
	}
	first, last := 0, 0
	for i, t := range rows.Times {
		if t < rows.Times[first] {
			first = i
		}
		if t >= rows.Times[last] {
			last = i
		}
	}
	e.Merge(&textEnds{
		ends{instant{rows.Times[first], rows.X[first]}, instant{rows.Times[last], rows.X[last]}, true},
		rows.text(first), rows.text(last),
	})
}

func (e *textEnds) Merge(other Accumulator) {
	o := other.(*textEnds)
	if !o.any {
		return
	}
	if !e.any || o.first.time < e.first.time {
		e.firstText = append(e.firstText[:0], o.firstText...)
	}
	if !e.any || o.last.time >= e.last.time {
		e.lastText = append(e.lastText[:0], o.lastText...)
	}
	e.fold(o.first, o.last)
}

func (e *textEnds) Reset() { *e = textEnds{firstText: e.firstText[:0], lastText: e.lastText[:0]} }

func (e *textEnds) firstString() []byte { return chosen(e.first.value, e.firstText) }

func (e *textEnds) lastString() []byte { return chosen(e.last.value, e.lastText) }
