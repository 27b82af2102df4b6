package plan

import "github.com/aggrun/aggrun/internal/report/finding"

// Options say what specs are compared with.
type Options struct {
	Offline bool   // do not connect
	Schemas string // with Offline: the folder with a file for each source topic; "": none
	// Based says that the base is known. Invalid has the ids of its pipelines that cannot be compiled.
	Based    bool
	Invalid  []string
	Only     []string // the names of the pipelines to review; empty: all
	KeepOpen bool     // the deploy has --keep-open-windows
	Group    string   // the prefix of the base's consumer groups
	Flags    []string // those that the recommended commands repeat

	Registries map[string]string // their URLs by name, as far as they are known

	BaseSchemas string // like Schemas, for the base; "": the base has the same schemas
	Brief       bool   // abbreviate long SQL, for a report that people read
}

// MigrationOptions are the options of `aggrun schema tables`.
type MigrationOptions struct {
	Database string // the entry of databases whose tables are wanted
	Role     string // who gets the privileges that workers need; if it is empty, they are only mentioned in comments
	Offline  bool   // do not connect to the cluster
	Schemas  string // as in Options
}

// Report is the plan of a deploy.
type Report struct {
	Pipelines []Pipeline // by name
	Findings  []finding.Finding
	Unchecked []string // what could not be checked, each as a noun phrase
}

// Action is what a deploy does to a pipeline.
type Action string

// The actions. The JSON output has these words.
const (
	Add     Action = "add"
	Change  Action = "change"
	Remove  Action = "remove"
	Keep    Action = "keep"
	Unknown Action = "unknown" // there is nothing to compare with
)

// Pipeline is what a deploy does to one pipeline.
type Pipeline struct {
	Name    string   `json:"name"`
	Action  Action   `json:"action"`
	Summary string   `json:"summary,omitempty"`
	Details []Detail `json:"details,omitempty"`
	Sample  *Sample  `json:"sample,omitempty"`
}

// Detail is one fact about a pipeline. A changed setting has Old and New, too.
type Detail struct {
	Name string `json:"name"`
	Text string `json:"text"`
	Old  string `json:"old,omitempty"`
	New  string `json:"new,omitempty"`

	// WithoutValues is set if Text shows values from records, and takes its place in the formats for pull requests.
	WithoutValues string `json:"-"`
}

// Sample is what a pipeline made of recent records.
type Sample struct {
	Used      int64 `json:"used"`
	Filtered  int64 `json:"filtered"`
	Duplicate int64 `json:"duplicate,omitempty"`
	Bad       int64 `json:"bad"`
	Results   int   `json:"results"`
}

// Count returns the number of pipelines with an action.
func (r *Report) Count(a Action) (n int) {
	for _, p := range r.Pipelines {
		if p.Action == a {
			n++
		}
	}
	return n
}

// SchemaFile describes the records of a topic, for Options.Schemas.
type SchemaFile struct {
	Topic    string
	Name     string // of the file
	Replaces string // the name that the file would have in the other format
	Text     []byte // nil: there is none
	Problem  string // why there is none
}
