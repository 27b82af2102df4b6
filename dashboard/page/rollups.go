package page

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file has what the page says of rollups. Each has its own series; the account is that of the first size.

// withSink returns the rollup of a shard that writes a sink; else the shard.
func withSink(shard *engine.ShardStatus, sink string) *engine.ShardStatus {
	if i := slices.IndexFunc(shard.Rollups, func(r engine.ShardStatus) bool { return r.Sink == sink }); i >= 0 {
		rollup := shard.Rollups[i]
		rollup.Replaying = shard.Replaying // no size writes until all have their open windows
		return &rollup
	}
	return shard
}

// rollupsText completes the words about a pipeline's window.
func rollupsText(p *planner.Plan) (text string) {
	for i, r := range p.Spec.Rollups {
		if text += ", "; i == 0 {
			text += "with rollups of "
		}
		text += r.Name
	}
	return text
}

// rollupAccounts says what happened to the records in each rollup.
func (s *standing) rollupAccounts() (text string) {
	for _, r := range s.Rollups {
		f := r.Counts.Records()
		fates := []string{words.Number(f.Aggregated) + " aggregated"}
		for _, fate := range []struct {
			n    int64
			name string
		}{{f.Late, "late"}, {f.Bad, "dead-lettered"}, {f.Skipped, "skipped"}} {
			if fate.n > 0 {
				fates = append(fates, words.Number(fate.n)+" "+fate.name)
			}
		}
		text += fmt.Sprintf(" Rollup %s: %s.", r.Size, strings.Join(fates, ", "))
	}
	return text
}
