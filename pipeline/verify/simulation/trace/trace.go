// Package trace writes the commits, state and start positions of the engine as text, for the traces of all simulations.
//
// Traces are compared before and after a refactoring, as package seeds describes. So this package prints each value
// explicitly instead of printing entire structs, whose text would change whenever a field is renamed or moved.
package trace

import (
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

const indent = "              "

// Commit writes the whole content of a transaction. It does nothing if w is nil.
func Commit(w io.Writer, c *engine.Commit) {
	if w == nil {
		return
	}
	for i := range c.Results {
		result(w, "result", &c.Results[i])
	}
	for i := range c.Updates {
		result(w, "update", &c.Updates[i])
	}
	for _, d := range c.DeadLetters {
		fmt.Fprintf(w, indent+"dead letter %v at %d: %s\n", d.Partition, d.Offset, d.Reason)
	}
	for _, o := range c.Offsets {
		fmt.Fprintf(w, indent+"offset %v at %d, epoch %d, metadata %s\n", o.Partition, o.At, o.Epoch, o.Metadata)
	}
	State(w, c.State)
}

// State writes a hash of each record for the state topic. It does nothing if w is nil.
func State(w io.Writer, links []state.Link) {
	if w == nil {
		return
	}
	for _, link := range links {
		fmt.Fprintf(w, indent+"state %v after %v, %d bytes, %.8x\n", link.ID, link.Parent, len(link.Data), sha256.Sum256(link.Data))
	}
}

// result writes numbers with %v, which has all digits that are needed to tell two values of float64 apart.
func result(w io.Writer, what string, r *stream.Result) {
	fmt.Fprintf(w, indent+"%s %s %q from %d to %d+%d, count %d, group %q, fields %v, aggregates %v %q, rounded %t",
		what, r.Sink, r.Key, r.Start, r.End, r.After, r.Count, stream.GroupKey(r.Group), r.Fields, r.Aggregates, r.Strings, r.Rounded)
	if r.Lists != nil {
		fmt.Fprintf(w, ", lists %v", r.Lists)
	}
	for _, a := range r.Arrays {
		fmt.Fprintf(w, ", array %d of source %d %v", a.Index, a.Source, a.Values)
	}
	if r.Warnings != 0 {
		fmt.Fprintf(w, ", warnings %v", r.Warnings)
	}
	if r.Digest != 0 {
		fmt.Fprintf(w, ", status %v, digest %x", r.Status, r.Digest)
	}
	fmt.Fprintln(w)
}

// Positions writes where a worker continues its partitions, in each window size. It does nothing if w is nil.
func Positions(w io.Writer, positions []checkpoint.Position) {
	if w == nil {
		return
	}
	for i := range positions {
		for size, pos := range positions[i].Sizes() {
			fmt.Fprintf(w, indent+"position %v in size %d: offset %d, replay from %d, snapshot %t, committed-through %s, skipped-through %s, incomplete through %s\n",
				pos.Partition, size, pos.Offset, pos.Checkpoint.Replay, pos.Snapshot != nil,
				moment(pos.Checkpoint.CommittedThrough), moment(pos.Checkpoint.Skipped), moment(pos.Incomplete))
			ranges, _ := pos.Checkpoint.Warned()
			for _, r := range ranges {
				fmt.Fprintf(w, indent+"  warning %v from %s to %d\n", r.Warning, moment(r.From), r.To)
			}
		}
	}
}

func moment(t int64) string {
	if t == stream.None {
		return "none"
	}
	return fmt.Sprint(t)
}
