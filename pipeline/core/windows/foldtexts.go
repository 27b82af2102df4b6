package windows

import "github.com/aggrun/aggrun/functions"

// This file folds the inputs whose values are counted as texts, as for count_distinct. An input is a column of values
// that are aggregated, and a nil text is missing. Each group state has accumulators here, because a plan with such an
// input never keeps records as they are.
//
// With many groups, each accumulator gets only a value or two, and nearly all the time goes into waiting for its memory.
// So the work is collected in small batches, whose memory is read ahead in tight loops, as in findgroups.go.

// textTask says that the rows at the positions [from, to) of a selection have texts for one input of a group state.
type textTask struct {
	state    *inputState
	input    int
	from, to int
}

// warmer is an accumulator that can bring its memory into the processor's cache. The result of Warm has to be stored, so
// that the compiler does not remove the reads.
type warmer interface{ Warm() uint32 }

// foldTexts folds the inputs in f.textInputs, and forgets them.
func (f *foldBuffer) foldTexts(ranges []groupRows, prog *program, rows Selection) {
	if len(f.textInputs) == 0 {
		return
	}
	tasks := make([]textTask, 0, lookupBatch)
	from := 0
	for _, r := range ranges {
		for _, input := range f.textInputs {
			hasNoText := r.end == from || r.end == from+1 && prog.texts[input][rows.At(from)] == nil
			if hasNoText {
				continue
			}
			tasks = append(tasks, textTask{state: &r.folded.inputs[input], input: input, from: from, to: r.end})
			if len(tasks) == lookupBatch {
				f.runTextTasks(tasks, prog, rows)
				tasks = tasks[:0]
			}
		}
		from = r.end
	}
	f.runTextTasks(tasks, prog, rows)
	f.textInputs = f.textInputs[:0]
}

// runTextTasks adds the texts of up to lookupBatch tasks to their accumulators.
func (f *foldBuffer) runTextTasks(tasks []textTask, prog *program, rows Selection) {
	var first [lookupBatch]functions.Accumulator
	for i, task := range tasks {
		if len(task.state.accumulators) > 0 {
			first[i] = task.state.accumulators[0]
		}
	}
	for _, a := range first[:len(tasks)] {
		if w, ok := a.(warmer); ok {
			f.readAhead += w.Warm()
		}
	}

	for _, task := range tasks {
		texts := f.presentTexts(prog.texts[task.input], rows, task.from, task.to)
		for _, a := range task.state.accumulators {
			a.(functions.TextAccumulator).AddTexts(texts)
		}
	}
}

// presentTexts returns the texts that are not missing at the positions [from, to) of a selection. There must be at least
// one position. The result is valid until the next call.
func (f *foldBuffer) presentTexts(column [][]byte, rows Selection, from, to int) [][]byte {
	if row := rows.At(from); to == from+1 && column[row] != nil { // A single text needs no copy.
		return column[row : row+1]
	}
	f.texts = f.texts[:0]
	for k := from; k < to; k++ {
		if text := column[rows.At(k)]; text != nil {
			f.texts = append(f.texts, text)
		}
	}
	return f.texts
}
