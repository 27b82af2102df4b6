// Package simulation keeps the names that earlier releases exported for the simulator of the delivery protocol, so that
// programs which use them still compile. The simulator itself is in pipeline/internal/verify/simulation.
//
// Deprecated: the simulator is part of aggrun's own tests, and this package gets no new names. Run the simulator with
// `make simulate`.
package simulation

import (
	"io"

	"github.com/aggrun/aggrun/pipeline/internal/verify/simulation"
)

// Any stands for any number of switches.
//
// Deprecated: the simulator is internal.
const Any = simulation.Any

// Bound limits the faults and the switches of a run.
//
// Deprecated: the simulator is internal.
type Bound = simulation.Bound

// Outcome is the result of one schedule.
//
// Deprecated: the simulator is internal.
type Outcome = simulation.Outcome

// Tally counts how often each mark was reached.
//
// Deprecated: the simulator is internal.
type Tally = simulation.Tally

// Tried is the result of all runs of one small schedule.
//
// Deprecated: the simulator is internal.
type Tried = simulation.Tried

// Run plays the schedule of a seed. If trace is not nil, it logs there what happens.
//
// Deprecated: the simulator is internal. Use `make simulate`.
func Run(seed uint64, trace io.Writer) Outcome { return simulation.Run(seed, trace) }
