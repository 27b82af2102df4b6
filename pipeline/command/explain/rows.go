package explain

import (
	"context"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the witnesses of the two computations. The surveyor finds the columns and the baselines, and the printer
// passes the rows on.

// surveyor is the engine.Witness of the first computation.
type surveyor struct{ *explainer }

func (surveyor) Watches(*stream.Span) bool { return false }

func (e surveyor) See(d *engine.Decided) error {
	b := newBatch(e.plan, d.Batch, d.Source, d.Deriver)
	if !e.selector.hasSink(b.sink) {
		return nil
	}
	var selected, samples []int
	for row := d.First; row < len(b.Offsets); row++ {
		isSelected := e.selector.hasRow(b.groupOf(row))
		if isSelected {
			selected = append(selected, row)
		}
		if d.Decisions[row] == engine.RowCounted && (isSelected || e.plan.Moving != nil) {
			samples = append(samples, row)
		}
	}
	e.noteFields(b, selected)
	if e.plan.Carries {
		e.noteSamples(b, d.Inputs, samples)
	}
	return nil
}

// noteFields gives columns to the fields of operations in the selected rows. Without a schema, a field needs a value in
// one of them, because even its name may be another customer's data.
func (e *explainer) noteFields(b *batch, selected []int) {
	for _, row := range selected {
		group := b.groupOf(row)
		key := e.selector.valuesIn(group)
		if e.fields[key] == nil {
			e.fields[key] = &groupFields{group: cloneGroup(group), names: map[string]bool{}}
		}
		for _, f := range b.Fields {
			if b.hasValue(f, row) || f.Slot != planner.Absent && b.source.Declares(f.Path) {
				e.fields[key].names[b.nameOf(f)] = true
			}
		}
	}
}

// groupFields has the fields of the rows that agree with group in all that --for names. There can be several of these,
// because it is not yet known whether 42 means the number or the string.
type groupFields struct {
	group []stream.GroupValue
	names map[string]bool
}

// printer is the engine.Witness of the second computation.
type printer struct {
	*explainer
	ctx       context.Context
	groups    *reader // reads only times and groups; it is nil if the spec allows no such plan
	baselines map[position][]string

	names   []string
	columns map[string]int // the index in names of each value
	values  []any          // the row that is being made

	counts    map[string]int64 // the printed rows by outcome
	badByKind map[string]int   // the bad records that may be in the window, by the words that describe them
	samples   sampleSizes
	offsets   cluster.Ranges // from the first to the last row in the time of the window, whatever its group
}

func (e *explainer) newPrinter(ctx context.Context) *printer {
	p := &printer{
		explainer: e,
		ctx:       ctx,
		baselines: e.findBaselines(),
		names:     []string{topicName, "$partition", "$offset", "$time", "$outcome"},
		columns:   map[string]int{},
		counts:    map[string]int64{},
		badByKind: map[string]int{},
		samples:   sampleSizes{},
		offsets:   cluster.Ranges{},
	}
	if plan, err := e.plan.GroupsAlone(); err == nil {
		p.groups = e.newReader(plan)
	}
	var names []string
	if e.plan.Failures != nil {
		names = append(names, unexpectedName)
	}
	for _, source := range e.plan.Sources {
		for _, v := range source.RowValues() {
			names = append(names, v.Name)
		}
	}
	discovered := map[string]bool{}
	for _, fields := range e.fields {
		if e.selector.hasRow(fields.group) {
			maps.Copy(discovered, fields.names)
		}
	}
	for _, name := range append(names, slices.Sorted(maps.Keys(discovered))...) {
		if !slices.Contains(p.names, name) {
			p.columns[name] = len(p.names)
			p.names = append(p.names, name)
		}
	}
	p.values = make([]any, len(p.names))
	return p
}

func (p *printer) Watches(span *stream.Span) bool {
	return p.window == window{span.Start, span.End} && p.selector.hasGroup(span.Kept)
}

// outcomes names the engine's decisions. No row of the window is late here, so an unused one was refused.
var outcomes = map[engine.Decision]string{
	engine.RowCounted:   Counted,
	engine.RowDuplicate: Duplicate,
	engine.RowFiltered:  Filtered,
	engine.RowUnused:    Bad,
}

func (p *printer) See(d *engine.Decided) error {
	b := newBatch(p.plan, d.Batch, d.Source, d.Deriver)
	untested := b.source.Untested()
	for row := d.First; row < len(b.Offsets); row++ {
		outcome := outcomes[d.Decisions[row]]
		isInWindow := p.holds(p.window, b.Times[row])
		if isInWindow {
			p.noteOffset(b.Partition, b.Offsets[row])
		}
		var err error
		switch {
		case outcome != Counted && isInWindow && b.mayBePartial(row, untested):
			err = p.printPartial(b, row, outcome)
		case p.selects(b.sink, b.groupOf(row), b.Times[row]):
			if outcome == Counted && len(b.Fields) > 0 {
				p.samples.add(p.sampleOwner(b.sink, b.groupOf(row)), b, d.Inputs, row)
			}
			if outcome == Counted {
				p.set(unexpectedName, failedConditions(b.source, d.Inputs, row))
			}
			err = p.print(b, row, outcome, p.set)
		case len(p.baselines) > 0:
			err = p.printBaseline(b, row)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// unexpectedName is the column with the conditions of source.expect that a row has failed.
const unexpectedName = "$unexpected"

// failedConditions returns the value of that column for a row, or nil if it meets all conditions.
func failedConditions(source *planner.Source, inputs [][]float64, row int) stream.GroupValue {
	var failed []string
	for _, c := range source.Expect {
		if failures := inputs[c.Input]; failures != nil && !math.IsNaN(failures[row]) {
			failed = append(failed, c.Text)
		}
	}
	if failed == nil {
		return nil
	}
	return stream.AppendKeyText(nil, strings.Join(failed, "; "))
}

func (p *printer) noteOffset(id stream.Partition, offset int64) {
	offsets, hasBegun := p.offsets[id]
	if !hasBegun {
		offsets.From = offset
	}
	offsets.To = offset + 1
	p.offsets[id] = offsets
}

// printBaseline prints a row if it is a baseline. Of another group's row, it shows only the device and its reading.
func (p *printer) printBaseline(b *batch, row int) error {
	sampleNames, isBaseline := p.baselines[b.positionOf(row)]
	if !isBaseline {
		return nil
	}
	isOwn := p.selector.hasRow(b.groupOf(row))
	return p.print(b, row, Baseline, func(name string, value stream.GroupValue) {
		if isOwn || slices.Contains(sampleNames, name) || p.namesDevice(name) {
			p.set(name, value)
		}
	})
}

// set puts a value into the row that is being made.
func (p *printer) set(name string, value stream.GroupValue) {
	if i, hasColumn := p.columns[name]; hasColumn && value != nil {
		p.values[i] = plain(value)
	}
}

// print completes the row that is being made by calling set for the values of a row in b, and passes it on.
func (p *printer) print(b *batch, row int, outcome string, set func(string, stream.GroupValue)) error {
	defer clear(p.values)
	b.eachValue(row, set)
	p.values[0] = b.Partition.Topic
	p.values[1] = float64(b.Partition.ID)
	p.values[2] = json.Number(strconv.FormatInt(b.Offsets[row], 10))
	p.values[3] = time.Unix(0, b.Times[row]).UTC().Format(time.RFC3339Nano)
	p.values[4] = outcome
	p.counts[outcome]++
	return p.Row(p.names, p.values)
}
