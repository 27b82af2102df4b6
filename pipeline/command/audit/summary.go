package audit

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/spec"
)

// This file has the options and the report of an audit. The JSON forms of Result and Summary are the output of the command,
// so their names must not change.

// Options say what to audit.
type Options struct {
	// From and To select windows as in a backfill. A zero From means earliest, and a zero To means latest.
	From, To   time.Time
	NoDatabase bool
	// Only has the names of --only. If there are any, other earlier stages are not audited.
	Only []string
	// Topics has the globs of --topic.
	Topics []string
	// Selects reports whether a window size is asked for. Its earlier stages are audited too, whatever their sizes are.
	Selects func(spec.Window) bool
	// Allows reports whether the user accepts a warning in a pipeline.
	Allows func(pipeline, code string) bool
	// Progress is called often, with how many offsets a step has read.
	Progress func(pipeline, step string, done, total int64)
	// Report is called for each result that is not equal or has a warning. It may keep the result.
	Report func(*Result) error
}

// Verdict says how the stored versions of a result compare with the source.
type Verdict string

// The verdicts.
const (
	Equal     Verdict = "equal"
	Different Verdict = "different"
	Missing   Verdict = "missing"
	Extra     Verdict = "extra"
	Unchecked Verdict = "unchecked"
)

// Result is the verdict on one window and group. If Group is nil, it is about all windows of a period.
type Result struct {
	Pipeline string    `json:"pipeline"`
	Sink     string    `json:"sink"`
	Start    time.Time `json:"window_start"`
	End      time.Time `json:"window_end"`
	Group    Values    `json:"group"`
	Verdict  Verdict   `json:"verdict"`
	Reason   string    `json:"reason,omitempty"`
	Fields   []string  `json:"fields,omitempty"` // those that differ, or their elements, as in ByPath
	Warnings []string  `json:"warnings,omitempty"`
	// Each of these is nil if that side has no result.
	Source Values `json:"source"`
	Kafka  Values `json:"kafka"`
	Table  Values `json:"table"`
}

// DiffersOnlyInWarnings reports whether a result is different, although all its values agree.
func DiffersOnlyInWarnings(r *Result) bool {
	return r.Verdict == Different && slices.Equal(r.Fields, []string{WarningsField})
}

// WarningsField is the name under which Values have their warnings, if there are any.
const WarningsField = "$warnings"

// Values are the fields of a result. In JSON, they are an object that keeps their order.
type Values []Value

// Value is a field, with its value as JSON writes it.
type Value struct {
	Name string
	JSON string
}

// ByPath returns the JSON of each field by its name, and that of each element of an array by a path such as
// mean_wave_each[3]. It returns nil for nil.
func ByPath(all Values) map[string]string {
	if all == nil {
		return nil
	}
	byPath := map[string]string{}
	for _, v := range all {
		byPath[v.Name] = v.JSON
		var elements []json.RawMessage
		if strings.HasPrefix(v.JSON, "[") && json.Unmarshal([]byte(v.JSON), &elements) == nil {
			for i, element := range elements {
				byPath[fmt.Sprintf("%s[%d]", v.Name, i)] = string(element)
			}
		}
	}
	return byPath
}

// MarshalJSON implements json.Marshaler.
func (all Values) MarshalJSON() ([]byte, error) {
	if all == nil {
		return []byte("null"), nil
	}
	members := make([]string, len(all))
	for i, v := range all {
		name, err := json.Marshal(v.Name)
		if err != nil {
			return nil, err
		}
		members[i] = string(name) + ":" + v.JSON
	}
	return []byte("{" + strings.Join(members, ",") + "}"), nil
}

// Summary is the outcome of an audit that has finished. From and To are the flags, and are zero for earliest and latest.
type Summary struct {
	Passed       bool       `json:"passed"`
	Began        time.Time  `json:"began"`
	From         time.Time  `json:"from,omitzero"`
	To           time.Time  `json:"to,omitzero"`
	CompleteFrom string     `json:"complete_from,omitempty"` // the value of that flag
	Allowed      []string   `json:"allowed"`                 // the values of --allow
	Topics       []string   `json:"topics,omitempty"`        // the values of --topic
	Sizes        []*Size    `json:"sizes"`
	Rejected     []Rejected `json:"rejected,omitempty"`
	Repairs      []Repair   `json:"repairs,omitempty"` // in the order in which to run them
	// Withheld says which windows have no repair, because it would make their results worse.
	Withheld []string `json:"withheld,omitempty"`
}

// Size is the outcome for one window size of a pipeline.
type Size struct {
	Pipeline string         `json:"pipeline"`
	Window   string         `json:"window"`
	Zone     *time.Location `json:"-"`
	// Checked says that some window was compared. From and To enclose those that have results.
	Checked bool      `json:"checked"`
	From    time.Time `json:"from,omitzero"`
	To      time.Time `json:"to,omitzero"`
	Sinks   []*Sink   `json:"sinks"`
	// Warnings counts the results that carry each code, and Rejected the records that were rejected with it.
	Warnings map[string]int64 `json:"warnings"`
	Rejected map[string]int64 `json:"rejected"`
	// NotAllowed has those of these codes that fail the audit, and those of the notes that do.
	NotAllowed []string `json:"not_allowed,omitempty"`
	// NotCompared has the fields of the spec that some equal results are too old to have.
	NotCompared []string `json:"not_compared,omitempty"`
	Notes       []string `json:"notes,omitempty"`
	// Trusted has the results of earlier stages on which these depend, and that the audit has not checked.
	Trusted []Trusted `json:"trusted,omitempty"`

	SpecDigest string            `json:"spec_digest"`      // as in the header aggrun-backfill
	Tables     map[string]string `json:"tables,omitempty"` // the digest of each lookup table, by its path in the spec
	Offsets    []Offsets         `json:"offsets"`
}

// Trusted is a period of the results in a topic. A bound is zero if the period has all that matter on that side.
type Trusted struct {
	Topic string    `json:"topic"`
	From  time.Time `json:"from,omitzero"`
	To    time.Time `json:"to,omitzero"`
}

// Sink counts the verdicts on the results of a sink. A period counts as one.
type Sink struct {
	Sink      string `json:"sink"`
	Table     string `json:"table,omitempty"` // "" if none was compared
	Equal     int64  `json:"equal"`
	Different int64  `json:"different"`
	Missing   int64  `json:"missing"`
	Extra     int64  `json:"extra"`
	Unchecked int64  `json:"unchecked"`
	// OnlyWarnings counts those of Different whose values agree.
	OnlyWarnings int64 `json:"only_warnings,omitempty"`
}

// Count returns the counter of a verdict.
func (s *Sink) Count(v Verdict) *int64 {
	switch v {
	case Equal:
		return &s.Equal
	case Different:
		return &s.Different
	case Missing:
		return &s.Missing
	case Extra:
		return &s.Extra
	default:
		return &s.Unchecked
	}
}

// Unequal returns how many verdicts fail the audit.
func (s *Sink) Unequal() int64 { return s.Different + s.Missing + s.Extra + s.Unchecked }

// Offsets says what was read of a partition. To is excluded.
type Offsets struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
}

// Rejected is a source record that no result has counted.
type Rejected struct {
	Pipeline  string `json:"pipeline"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Position  string `json:"position"` // the three above, as source.dismiss takes them
	Code      string `json:"code"`
	Reason    string `json:"reason"`
}

// Repair is a command that corrects some of the differences.
type Repair struct {
	Kind     string `json:"kind"`               // Shell or SQL
	Database string `json:"database,omitempty"` // for SQL, its name in the spec
	Command  string `json:"command"`
	// Review says that the stored results may be right, so that a person has to decide. Cautions then says why.
	Review   bool     `json:"review,omitempty"`
	Cautions []string `json:"cautions,omitempty"`
}

// The kinds of repair.
const (
	Shell = "shell"
	SQL   = "sql"
)
