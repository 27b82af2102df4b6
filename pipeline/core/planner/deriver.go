package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/textparts"
)

// Deriver evaluates the derived fields of one source, and its condition, over batches. It has one
// owner, and its values are valid until it runs again.
type Deriver struct {
	In expression.Input // the batch's columns as expressions read them

	source  *Source
	derived []*expression.Evaluator // by instance
	where   *expression.Evaluator   // nil: every record passes
	topic   [][]byte                // memory for $topic
	number  []float64
	times   [timeViews][]float64

	timeSteps   []Values  // by Source.timeSteps; see KeepTimeSteps
	knownPasses []float64 // the values of where, if they came with the batch

	joiner   joiner
	identity []byte // memory for the values of unique
}

// NewDeriver makes an evaluator for one owner.
func (s *Source) NewDeriver() *Deriver {
	r := &Deriver{source: s, joiner: newJoiner(s), timeSteps: make([]Values, len(s.timeSteps))}
	r.In.Marks = &textparts.MarkTable{}
	for _, in := range s.instances {
		var evaluator *expression.Evaluator
		if in.lookup == nil {
			evaluator = in.expr.NewEvaluator()
		}
		r.derived = append(r.derived, evaluator)
	}
	if s.Where != nil {
		r.where = s.Where.NewEvaluator()
	}
	return r
}

// Derive evaluates the derived fields for the rows of b, as far as the decoder has not done so (precomputed.go).
func (r *Deriver) Derive(b *stream.Batch) {
	r.inputs(b)
	hasPrecomputed := r.takePrecomputed(b)
	for i := range r.derived {
		isDone := hasPrecomputed && r.source.precomputed.instances[i]
		if !isDone && !r.source.isOnlyTime(i) {
			r.derive(b, i)
		}
	}
}

// isOnlyTime reports whether instance i serves only as the event time. The decoder computes that, so Derive skips it.
func (s *Source) isOnlyTime(i int) bool { return i == s.timeInstance() && !s.instances[i].isRead }

// derive evaluates instance i.
func (r *Deriver) derive(b *stream.Batch, i int) {
	switch in := &r.source.instances[i]; {
	case in.lookup != nil:
		r.joinColumn(i, b)
	case in.inTexts():
		r.In.Texts[in.slot] = r.derived[i].Texts(&r.In)
	default:
		r.In.Numbers[in.slot] = r.derived[i].Numbers(&r.In)
	}
}

// Pass evaluates the condition, after all derived fields: 1 where it is true. It returns nil if there
// is none.
func (r *Deriver) Pass() []float64 {
	if r.where == nil {
		return nil
	}
	if r.knownPasses != nil {
		return r.knownPasses
	}
	return r.where.Numbers(&r.In)
}

// inputs lays the columns out as expressions read them: first those that decoders fill, then
// room for derived ones, then the topic and the partition, then the event time.
func (r *Deriver) inputs(b *stream.Batch) {
	s, n := r.source, len(b.Offsets)
	r.In.Rows = n
	r.In.Marks.Reset()
	r.knownPasses = nil
	r.In.Numbers = append(r.In.Numbers[:0], b.Numbers[:s.Numbers]...)
	r.In.Texts = append(r.In.Texts[:0], b.Texts[:s.Texts]...)
	if s.Stamps != Absent {
		r.In.Stamps = b.Numbers[s.Stamps]
	}
	for i := range s.instances {
		if s.instances[i].inTexts() {
			r.In.Texts = append(r.In.Texts, nil)
		} else {
			r.In.Numbers = append(r.In.Numbers, nil)
		}
	}
	if s.Meta {
		r.addPlace(b.Partition, n)
	} else if len(s.views) > 0 {
		r.In.Numbers = append(r.In.Numbers, nil)
	}
	r.addTimes(b.Times)
}

// addPlace adds the columns of the topic and the partition.
func (r *Deriver) addPlace(id stream.Partition, n int) {
	r.topic, r.number = slices.Grow(r.topic[:0], n)[:n], slices.Grow(r.number[:0], n)[:n]
	topic := []byte(id.Topic)
	for i := range r.topic {
		r.topic[i], r.number[i] = topic, float64(id.ID)
	}
	r.In.Texts, r.In.Numbers = append(r.In.Texts, r.topic), append(r.In.Numbers, r.number)
}

// Times evaluates the derived field that holds event time for the rows of b. Its values are numbers,
// strings, or group values of either type.
func (r *Deriver) Times(b *stream.Batch) (numbers []float64, texts, values [][]byte) {
	f := r.source.Derived[r.source.TimeIndex()]
	r.inputs(b)
	for _, i := range r.source.timeSteps {
		r.derive(b, i)
	}
	switch slot := r.source.instances[r.source.timeInstance()].slot; f.Kind {
	case expression.Text:
		return nil, r.In.Texts[slot], nil
	case expression.Value:
		return nil, nil, r.In.Texts[slot]
	default:
		return r.In.Numbers[slot], nil, nil
	}
}

// timeInstance is the index of the instance that holds event time, or -1 if none does.
func (s *Source) timeInstance() int {
	if len(s.timeSteps) == 0 {
		return -1
	}
	return s.timeSteps[len(s.timeSteps)-1]
}

// TimeIndex is the index in Derived of the field that holds event time, or -1 if none does.
func (s *Source) TimeIndex() int {
	if s.Spec.Time == nil {
		return -1
	}
	return slices.IndexFunc(s.Derived, func(d derived) bool { return d.name == s.Spec.Time.Field })
}

// TimeChoices returns the fields among which the derived event time chooses, as a ?? b does. It returns
// none if the time is computed, or not derived.
func (s *Source) TimeChoices() (paths []string) {
	if i := s.TimeIndex(); i >= 0 && s.Derived[i].Kind == expression.Value {
		s.eachRead(s.Derived[i].checked, func(r expression.Read) {
			if _, isDerived := s.find(r.Name); r.Type == expression.Value && !isDerived {
				paths = append(paths, r.Name)
			}
		})
	}
	return paths
}

// GroupValue returns a group value of one row of the batch that was derived last. It may point into the batch.
func (r *Deriver) GroupValue(g GroupColumn, id stream.Partition, row int) stream.GroupValue {
	switch g.Kind {
	case GroupKey:
		return r.In.Texts[g.Slot][row]
	case GroupTopic:
		return stream.AppendKeyText(nil, id.Topic)
	case GroupPartition:
		return stream.AppendKeyInteger(nil, int64(id.ID))
	case GroupText:
		if text := r.In.Texts[g.Slot][row]; text != nil {
			return stream.AppendKeyText(nil, text)
		}
		return nil
	}
	switch v := r.In.Numbers[g.Slot][row]; {
	case v != v:
		return nil
	case g.Kind == GroupBoolean:
		return stream.AppendKeyBoolean(nil, v == 1)
	case g.Rest != Absent:
		return stream.AppendKeySum(nil, v, r.In.Numbers[g.Rest][row])
	default:
		return stream.AppendKeyNumber(nil, v)
	}
}
