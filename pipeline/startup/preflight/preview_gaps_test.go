package preflight

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

func TestGapsOfPositions(t *testing.T) {
	const (
		removed = "In topic t, retention has removed records whose windows have not been written yet. " +
			"These windows will be computed from the remaining records."
		lookedUp = "The time setting has changed, and reading topic t again would exceed max_replay. The records of open " +
			"windows will be looked up by their Kafka timestamps instead, which may miss some. Raise max_replay to avoid that."
		effect = " A session that was in progress will begin with the first record that can still be read."
		cut    = "In topic t, records are missing before the offsets at which reading continues." + effect
	)
	const none, sessions = stream.None, "{session: 1m}"
	compaction := &checkpoint.CompactionCut{}
	for name, c := range map[string]struct {
		window   string
		position checkpoint.Position
		want     string
	}{
		"a complete takeover": {sessions, checkpoint.Position{Incomplete: none, Takeover: &checkpoint.Takeover{Lacking: none}}, ""},
		"a lacking takeover":  {"1m", checkpoint.Position{Incomplete: none, Takeover: &checkpoint.Takeover{Lacking: 1}}, removed},
		"another time":        {"1m", checkpoint.Position{Incomplete: none, Takeover: &checkpoint.Takeover{Lacking: none, ByTimestamps: true}}, lookedUp},
		"a first start":       {sessions, checkpoint.Position{Incomplete: 1}, ""},
		"windows are skipped": {"1m", checkpoint.Position{Incomplete: 1, Committed: true}, ""},
		"sessions are cut":    {sessions, checkpoint.Position{Incomplete: 1, Committed: true}, cut},
		"also in a takeover":  {sessions, checkpoint.Position{Incomplete: 1, Takeover: &checkpoint.Takeover{Lacking: none}}, cut},
		"compaction is to blame": {
			sessions, checkpoint.Position{Incomplete: 1, Committed: true, Compacted: compaction},
			sentence(compaction.Cause()) + effect + " " + sentence(compaction.Cure()),
		},
	} {
		checked := newCheck(testkit.Parsed(t, "pipelines: {p: {source: t, operations: sum, window: "+c.window+"}}"), nil, nil, Known{})
		c.position.Topic = "t"
		findGaps(checked, c.position)
		var got, want string
		for _, f := range checked.report.Findings {
			got += fmt.Sprintln(f.Code, f.Topic, f.Message)
		}
		if c.want != "" {
			want = fmt.Sprintln(finding.RecordsMissing, "t", c.want)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
