package finding

import (
	"strings"
	"testing"
)

// variation is what the reference says about a code whose findings do not all have its usual severity.
type variation struct {
	others []Severity
	when   string // a sentence that follows the meaning, or "" if the meaning already says it
}

var (
	orNote        = []Severity{Note}
	orWarning     = []Severity{Warning}
	orError       = []Severity{Error}
	orNoteOrError = []Severity{Note, Error}
)

// whenManyAreLost repeats the thresholds in problems.JudgeLoss.
const whenManyAreLost = "A worker reports an error if at least 10 rows and 10% of a topic's recent rows are affected."

// variations has each code whose severity some check changes. The three rules that apply to many codes are in the
// introduction instead.
var variations = map[Code]variation{
	NoTopic:              {orNote, "It is only a note if another pipeline in the specs will create the topic."},
	SchemaUnusable:       {orWarning, "It is a warning if a running pipeline meets such a schema or waits for the registry to provide one, or if the schema of one topic does not fit its source, because the records of other schemas are still read."},
	FieldMissing:         {orWarning, "With `--schemas`, it is only a warning if a topic without a schema file may have the field."},
	FieldNotSeen:         {orNote, "It is always a warning for the event time, for a key such as a field in `group_by`, and if a new version of the schema has dropped a field that has no default in the spec."},
	NumbersNotAggregated: {orNote, "It is only a note for values that merely could be read as numbers, such as booleans and times, and for the elements beyond a range such as `\"*[0:8]\"`."},
	SinkMissing:          {orWarning, ""},
	SinkInvalid:          {orWarning, "An unknown setting is only a warning unless it looks misspelled, because some services accept settings that they do not list. A worker also warns if the cluster has only allowed a sink that is less durable than its sources."},
	SinkNameShared:       {orNote, "`plan` gives a note if all sizes are exported to one table."},
	TooManySamples:       {orNote, "It is only a note if the topics have ended at different times, so that their windows may never be open together, if a history has ended before its quantiles reach the limit, or if only bursts or earlier, busier times exceed it and their series may be too short to count. Many late records can look like the latter."},
	KeysMoved:            {orWarning, "It is a warning if a pipeline that keeps running reads records from before the partitions were added."},
	WindowsWrittenTwice:  {orWarning, ""},
	StartIgnored:         {orNote, "Without `--base`, a `start` setting gives only a note, because it may have had its effect already."},
	RecordsMissing:       {orNote, "It is only a note at a first start, and when a second stage skips the windows that its first stage has skipped."},
	ValuesMissing:        {orNote, ""},

	PipelineRenamed: {orWarning, "It is only a warning if no window would be written twice, or if another finding says whether one would."},
	TopicsAdded:     {orNote, "It is only a note if a pattern is new and `plan` cannot tell which topics it matches."},
	TopicsDropped:   {orNote, "It is only a note if a pattern is gone and `plan` cannot tell which topics it matched."},
	PatternUnused:   {orNote, "An entry in `exclude` gives only a note unless it looks misspelled, because it may be meant for future topics."},
	FieldRemoved:    {orNote, "It is only a note if the spec begins to list its fields by name and `plan` cannot tell whether the topics have others."},
	FieldInUse:      {orWarning, ""},
	ValuesChanged:   {orNote, "It is only a note if an expression is merely rearranged and gives the same results on recent records, or if the old spec could not use any of them."},
	LimitTightened:  {orNote, "It is only a note for `max_future` and `max_groups` if `plan` can try them on recent records, and for the `grace` of a second stage that follows its first stage."},
	OnlyBadRecords:  {orWarning, "It is only a warning if the change has not caused it."},
	BadRecords:      {orNoteOrError, "Otherwise `plan` gives a note. " + whenManyAreLost},
	LateRecords:     {orNoteOrError, "It is a note if a revision will include the records. " + whenManyAreLost},
	ExportBlocked:   {orNote, "`plan` gives a note if a table is so wide that a row without nulls may not fit."},
	NoSchemaFile:    {orWarning, ""},
	ExportUnchecked: {orNote, "It is only a note if `--base` shows that the pipeline is unchanged."},

	SinkBlocked:       {orWarning, "`plan` gives a warning if a result of recent records is too large for its sink."},
	TopicSilent:       {orNote, ""},
	LateAfterIdle:     {orError, whenManyAreLost},
	FutureRecords:     {orError, whenManyAreLost},
	TooManyGroups:     {orError, whenManyAreLost},
	RevisionSkipped:   {orError, whenManyAreLost},
	StageNotFollowed:  {orNote, "It is only a note if the first stage has a single shard, or if `plan` itself lacks a permission that the workers may have."},
	EndOffsetsUnknown: {orNote, "A brief failure is only a note."},
	SnapshotUnusable:  {orNote, "It is only a note after a change to the spec."},
}

// describe returns the cells of the reference with the severities and the meaning of a code. The usual severity is first.
func describe(k Kind) (severities, meaning string) {
	v := variations[k.Code]
	severities = k.Severity.String()
	for i, s := range v.others {
		if i < len(v.others)-1 {
			severities += ", " + s.String()
		} else {
			severities += " or " + s.String()
		}
	}
	return severities, strings.TrimSpace(k.Meaning + " " + v.when)
}

func TestVariations(t *testing.T) {
	for code, v := range variations {
		for _, s := range v.others {
			if s == code.Severity() {
				t.Errorf("%s: %s is its usual severity", code, s)
			}
		}
	}
}
