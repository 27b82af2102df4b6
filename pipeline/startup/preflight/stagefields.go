package preflight

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the fields that a second stage names and its first stage does not write. Such a field is null in
// every record, so an alert on it never fires, and grouping by it puts all records into one group. The check needs
// only the specs, so it works before the first stage has run.

// mostFieldsListed is the number of a first stage's fields that a message lists.
const mostFieldsListed = 12

// StageFields checks the names in second stages.
type StageFields struct {
	// Loaded has all pipelines of the spec.
	Loaded []*planner.Plan
	// FromSchemas, which may be nil, returns the fields of a sink if the schemas of its writer's sources show them all.
	// Otherwise it returns nil.
	FromSchemas func(sink string) []string
}

// UnwrittenField is the finding about one place that names a field.
type UnwrittenField struct {
	finding.Finding
	Name string // of the field in the first stage's results
}

// FieldWarnings returns the findings of StageFields as warnings. They are for the commands that must go on accepting a
// spec which earlier releases accepted, and for the worker.
func FieldWarnings(reader *planner.Plan, loaded []*planner.Plan) (found []finding.Finding) {
	for _, u := range (StageFields{Loaded: loaded}).Unwritten(reader) {
		u.Severity = finding.Warning
		found = append(found, u.In("field "+u.Name))
	}
	return found
}

// Unwritten returns the places where a pipeline names a field that the results which it reads cannot have.
func (s StageFields) Unwritten(reader *planner.Plan) []UnwrittenField {
	found := slices.Concat(s.inRecords(reader), s.inHaving(reader))
	if spans := reader.Spans; spans != nil {
		for _, u := range slices.Concat(s.inRecords(spans.Start), s.inRecords(spans.End)) {
			isRepeat := func(other UnwrittenField) bool { return other.Pos == u.Pos && other.Name == u.Name }
			if !slices.ContainsFunc(found, isRepeat) { // The readers of the start and the end share most settings.
				found = append(found, u)
			}
		}
	}
	return found
}

// inRecords checks the names that refer to the records of a source.
func (s StageFields) inRecords(reader *planner.Plan) (found []UnwrittenField) {
	inputs := s.inputs(reader, nil)
	for _, u := range reader.Unwritten(inputs) {
		writers := s.writerNames(reader.Spec.Sources[u.Source])
		lead := "Pipeline " + reader.Spec.Name + " reads " + u.Path + ", which " + strings.Join(writers, " and ") +
			words.Choose(len(writers), " does", " do") + " not write"
		source := reader.Sources[u.Source]
		var f finding.Finding
		switch {
		case u.Column != "":
			f = finding.New(finding.FieldInUse, "%s%s. Check the field name in both pipelines.", lead, u.Column)
		case !u.Quoted.IsZero():
			f = finding.New(finding.FieldInUse, "%s%s. If you meant a string, it needs quotes, so write %s.",
				lead, didYouMeanField(source, u.Path, inputs.All(u.Source)), u.Quoted)
		default:
			f = finding.New(finding.FieldInUse, "%s%s Check the field name in both pipelines.",
				lead, alternatives(source, u.Path, inputs.All(u.Source)))
		}
		found = append(found, unwrittenAt(f, reader, u.Path, u.At))
	}
	return found
}

// inHaving checks the results of operations that having and top.by name, such as max_total. Compile has to accept any
// such name if the source does not list its fields.
func (s StageFields) inHaving(reader *planner.Plan) (found []UnwrittenField) {
	if !reader.LeavesOutResults() {
		return nil
	}
	inputs := s.inputs(reader, nil)
	var writers []string
	for i, source := range reader.Spec.Sources {
		if inputs.Complete(i) == nil {
			return nil
		}
		writers = append(writers, s.writerNames(source)...)
	}
	slices.Sort(writers)
	own := reader.ResultFields("", inputs.Complete)
	for _, e := range reader.ResultExpressions() {
		var reported []string
		for _, read := range e.Reads {
			isUnwritten := read.Part == planner.PartOperation && !own.MayCompute(read.Name)
			if !isUnwritten || slices.Contains(reported, read.Name) {
				continue
			}
			reported = append(reported, read.Name)
			f := finding.New(finding.FieldInUse, "Pipeline %s uses %s in %s, but its operations give no such result for "+
				"the fields of %s%s Check the field name in both pipelines.", reader.Spec.Name, read.Name, e.Path,
				strings.Join(slices.Compact(writers), " and "), alternatives(reader.Sources[0], read.Name, own.All()))
			found = append(found, unwrittenAt(f, reader, read.Name, reader.Spec.ErrorAt(e.Path, read.Offset, "")))
		}
	}
	return found
}

func unwrittenAt(f finding.Finding, reader *planner.Plan, name string, at spec.Error) UnwrittenField {
	f.Pipeline = reader.Spec.Name
	f.Pos = at.Pos
	f.Path = at.Path
	return UnwrittenField{f, name}
}

// alternatives ends a sentence about a wrong name with the name that was probably meant, or else with all there are.
func alternatives(source *planner.Source, name string, fields []string) string {
	if near := didYouMeanField(source, name, fields); near != "" {
		return near + "."
	}
	return ". The results can only have the fields " + words.List(fields, mostFieldsListed) + "."
}

func didYouMeanField(source *planner.Source, name string, fields []string) string {
	isPattern := func(field string) bool { return strings.Contains(field, "*") }
	return source.DidYouMeanField("", name, slices.DeleteFunc(slices.Clone(fields), isPattern))
}

// inputs returns what is known of the records that a pipeline reads. later has the stages that have led to this one,
// so that a cycle of pipelines ends.
func (s StageFields) inputs(reader *planner.Plan, later []*planner.Plan) planner.Inputs {
	inputs := make(planner.Inputs, len(reader.Spec.Sources))
	if slices.Contains(later, reader) {
		return inputs
	}
	later = append(slices.Clone(later), reader)
	for i, source := range reader.Spec.Sources {
		if !s.readsOnlyResults(source) {
			continue
		}
		for _, topic := range source.Topics {
			for _, writer := range stages.ResultWriters(topic, s.Loaded) {
				inputs[i] = append(inputs[i], s.fieldsOf(topic, writer, later))
			}
		}
	}
	return inputs
}

// fieldsOf returns the fields that a pipeline writes to a topic.
func (s StageFields) fieldsOf(topic string, writer *planner.Plan, later []*planner.Plan) planner.ResultFields {
	fields := writer.ResultFields(topic, s.inputs(writer, later).Complete)
	if s.FromSchemas == nil || len(stages.ResultWriters(topic, s.Loaded)) > 1 {
		return fields
	}
	if names := s.FromSchemas(topic); names != nil {
		fields.Operations = slices.DeleteFunc(names, func(name string) bool { return !fields.MayCompute(name) })
	}
	return fields
}

// readsOnlyResults reports whether all topics of a source have results of the loaded pipelines, and the source reads
// them as they are written. A pattern never matches such a topic, and plan reports a wrong format by itself.
func (s StageFields) readsOnlyResults(source spec.Source) bool {
	if source.Regex != "" || slices.ContainsFunc(source.Topics, stream.IsGlob) || source.Within != "" {
		return false
	}
	for _, topic := range source.Topics {
		writers := stages.ResultWriters(topic, s.Loaded)
		hasOtherPaths := func(w *planner.Plan) bool {
			return (w.Spec.Sink.Format == spec.FormatInflux) != (source.Format.Series() != nil)
		}
		if len(writers) == 0 || slices.ContainsFunc(writers, hasOtherPaths) {
			return false
		}
	}
	return true
}

// writerNames returns the sorted names of the pipelines that write the topics of a source.
func (s StageFields) writerNames(source spec.Source) (names []string) {
	for _, topic := range source.Topics {
		for _, writer := range stages.ResultWriters(topic, s.Loaded) {
			names = append(names, writer.Spec.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// withoutUnwritten removes the errors about the fields that StageFields reports, so that each is reported once.
func (c *check) withoutUnwritten(err error) error {
	unwritten := FieldWarnings(c.plan, c.Writers)
	if len(unwritten) == 0 {
		return err
	}
	isReported := func(e spec.Error) bool {
		return slices.ContainsFunc(unwritten, func(f finding.Finding) bool { return f.Pos == e.Pos && f.Path == e.Path })
	}
	return slices.DeleteFunc(slices.Clone(planner.SpecErrors(err)), isReported).Err()
}
