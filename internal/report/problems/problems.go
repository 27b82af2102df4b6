// Package problems keeps the active problems of a running pipeline. Code that notices something wrong reports a
// finding to the pipeline's Board, and everything that an operator sees is read from there:
//
//	finding -> Board -> the log, once when a problem appears and once when it clears
//	                 -> Active and Events -> status.Pipeline -> metrics, alerts, the page and aggrun status
//
// The method to call depends on how aggrun can tell that the cause is gone:
//
//   - Raise, Clear and Set are for a condition that is checked again, such as a sink that denies writes.
//   - Observe is for something that happens, such as a late record. It clears when it has not recurred for Linger.
//   - Mention is for a warning that is not checked again, such as one about the spec at startup. It is logged and
//     listed among the events, but it never becomes active, because nothing could clear it.
//   - SetNotes is like Set for a condition that may well be harmless. It is shown beside the status, and alerts nobody.
//
// Findings with the same code and title are one Problem. If a field changes its type in 30 topics, the operator
// therefore gets one problem with a count of 30 and a few examples.
package problems

import (
	"log/slog"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// Linger is how long an observed problem stays active after it last happened. It is long enough for Prometheus to
// scrape the problem several times, so that even a single occurrence fires an alert.
const Linger = 5 * time.Minute

// pastAfter is how long an observed problem has to stay away before it is described as past (finding.Afterwards).
const pastAfter = 30 * time.Second

// These limits bound the memory of a Board.
const (
	// MaxCount is the number of subjects up to which a problem is counted exactly.
	MaxCount = 20_000
	// maxExamples is the number of findings of a problem whose text is kept.
	maxExamples = 5
	// maxTitles is the number of problems from which further findings are merged by their code alone.
	maxTitles = 100
	maxEvents = 50
)

// Problem is one thing that is wrong with a pipeline now, in however many topics or partitions.
type Problem struct {
	Code     finding.Code
	Severity finding.Severity // the highest among its findings
	Title    string           // a headline without a full stop
	Since    time.Time
	Count    int       // how many subjects it affects; MaxCount means at least that many
	Examples []Example // at least one, and only a few
	Topics   []string  // the topics of all its subjects, sorted; the caller must not modify them
}

// Example describes a problem for one of its subjects.
type Example struct {
	Subject string `json:"subject,omitempty"` // such as "topic dome, partition 3"; empty for the whole pipeline
	Message string `json:"message"`           // what has happened
	Action  string `json:"action,omitempty"`  // what to do, unless Message says so
	Command string `json:"command,omitempty"` // a shell command that Action refers to
	Cause   string `json:"cause,omitempty"`   // an opaque identifier that examples with the same cause share; may be empty
}

// Event is an entry in the history of a pipeline: a problem that has cleared, a mentioned finding or a routine fact.
type Event struct {
	Time   time.Time // of the most recent occurrence
	Times  int
	Level  slog.Level
	Code   finding.Code // empty for a routine fact
	Title  string       // one line
	Detail string       // may be empty

	repair string // the command in Detail that repairs something, if any
}
