// Package planner compiles a pipeline of a spec to a Plan. The plan says which topics belong to the pipeline, which
// fields are read from their records, what is computed from those fields, and what the results look like.
//
//	spec.Pipeline -> Compile -> Plan
//
// Begin with Compile in this file. Package spec has already checked the structure of the spec, and Compile checks its
// meaning and reports all mistakes together. It needs neither a cluster nor a registry.
//
// A Plan is immutable, so everything that runs the pipeline can share it.
package planner

import (
	"cmp"
	"fmt"
	"math"
	"path"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Plan is a compiled pipeline: immutable, and shared by all that run it.
type Plan struct {
	Spec        spec.Pipeline
	Operations  []functions.Function
	Fingerprint checkpoint.Fingerprint

	stream.Windows
	Settings               checkpoint.Settings
	Start                  checkpoint.StartMark
	Grace, Idle, MaxFuture int64 // ns
	LeastGrace, LeastIdle  int64 // how far the defaults of Grace and Idle may give way, or the values that the spec sets, ns
	MaxResults             int   // results
	MaxOffsets             int   // the size of a commit's offsets, bytes
	Cells                  int   // the bound of group states for alignment
	MaxSamples             int64 // values

	dismissed map[stream.Partition][]int64 // the offsets in source.dismiss, in ascending order

	Carries       bool                 // results depend on earlier windows, which the state topic keeps
	FollowsInside bool                 // sessions or spans have functions of series, over their own samples alone
	FollowsAcross bool                 // it Carries for functions of series, and not only for window.empty
	CarryMark     checkpoint.CarryMark // 0 unless it Carries
	LeadIn        checkpoint.LeadIn
	Snapshots     Snapshots

	LettersAllLate bool // late records that will be revised are dead letters too, by which tests count them

	Spans      *Spans // nil unless another topic declares the windows
	Sources    []*Source
	Kinds      []functions.Kind // the accumulators that Operations read, each once
	Slots      []int            // the index of each operation's kind in Kinds
	Inputs     []input
	Failures   []int  // the last of the Inputs, which count the rows that fail source.expect (expect.go)
	Calls      []call // each once
	Aggregates []aggregate
	Groups     []stream.GroupField
	Naming     stream.Naming
	Rollups    []*Plan // the further window sizes (rollups.go)
	Keys       int     // values that identify a group state: those of Groups, then those of series
	MaxGap     int64   // how long a value holds, and a group is known, ns

	Having, TopBy *ResultExpression // nil if the spec does not have them (having.go)
	Lasting       *Lasting          // Having, if the spec also has updates.every (lasting.go)
	TopPer        []ResultRead      // the groups and entries of top.per (ranking.go)

	// Moving says for each of Keys whether it comes from a lookup table. It is nil unless the plan has such values and
	// follows series from window to window (moving.go).
	Moving []bool

	DifferenceGap int64          // how long a series is remembered, ns; at least MaxGap
	Starts        int            // the input with the start times of counters, or Absent
	shortest      stream.Windows // those of the first size
	refused       []string       // the paths of the expressions that have mistakes
}

// Options say how a plan is run.
type Options struct {
	// VM runs every expression on expr's virtual machine. It gives the same results as columns, but
	// is slower. Tests use it to compare the two.
	VM bool
	// Results is about how many results one commit takes; 0 means 10,000. If two windows have that
	// many groups each, the second waits for the next commit.
	Results int
	// Offsets is about how many bytes the offsets of one commit have; 0 means 700,000.
	Offsets int
	// Cells is the bound of alignment (align.go): about how many group states a worker holds open
	// for the partitions that are ahead, one for each group, pane and partition. 0 means 8,192.
	Cells int
	// Snapshots gives short windows snapshots too. It is for simulations.
	Snapshots bool
}

// Compile checks what a spec means. The error is spec.Errors and has all mistakes.
func Compile(p spec.Pipeline, o Options) (*Plan, error) {
	plan, errs := compile(p, o)
	if errs != nil {
		return plan, plan.translateSQL(errs, o).Err()
	}
	return plan, plan.compileRollups(o)
}

// compile compiles the first window size of a pipeline.
func compile(p spec.Pipeline, o Options) (*Plan, spec.Errors) {
	plan := &Plan{
		Spec:        p,
		Fingerprint: checkpoint.FingerprintOf(p),
		Windows:     windowsOf(p.Window),
		shortest:    windowsOf(p.Window),
		Starts:      Absent,
		Settings:    checkpoint.SettingsOf(p),
		Start:       checkpoint.MarkOfStart(p.Start),
		Grace:       int64(p.Window.Grace),
		Idle:        int64(p.Idle),
		LeastGrace:  int64(p.Window.LeastGrace()),
		LeastIdle:   int64(p.LeastIdle()),
		MaxFuture:   int64(p.MaxFuture),
		MaxResults:  cmp.Or(o.Results, gatherResults),
		MaxOffsets:  cmp.Or(o.Offsets, maxOffsets),
		Cells:       cmp.Or(o.Cells, alignCells),
		MaxSamples:  cmp.Or(p.MaxSamples, math.MaxInt64),
	}
	var compilers []*sourceCompiler
	errs := append(plan.compileOperations(), plan.refuseEvery()...)
	spanErrs := plan.compileSpans(o)
	for _, s := range p.Sources {
		d, bad := plan.compileSource(s)
		errs = append(errs, bad...)
		compilers = append(compilers, d)
		plan.Sources = append(plan.Sources, d.Source)
	}
	vm := expression.Options{VM: o.VM}
	if errs == nil {
		errs = plan.compileAggregates(compilers, vm)
		errs = append(errs, plan.compileGroups(compilers)...)
		errs = append(errs, plan.compileSeries(compilers)...)
		if errs == nil {
			errs = slices.Concat(plan.compileWithout(compilers), plan.compileCarry(compilers), plan.compileNaming())
			plan.compileMatches(compilers)
		}
		for _, d := range compilers {
			errs = append(errs, d.compileUnique()...)
		}
		plan.operateDerived(compilers)
		plan.addRests(compilers)
		plan.addStarts(compilers)
		plan.LeadIn = plan.leadIn()
		for _, d := range compilers {
			d.instantiateUnused()
			errs = append(errs, plan.checkTextFields(d.Source, slices.Concat(d.needs, d.listedFields()))...)
			errs = append(errs, d.compileExpect()...)
			d.addMissingRules()
			d.noteLookupUses()
			errs = append(errs, d.errs...)
		}
		plan.addFailureCounts(compilers)
		errs = append(errs, plan.checkAggregateNames()...)
	} else {
		errs = append(errs, plan.parseAggregates()...)
	}
	if errs == nil {
		for _, d := range compilers {
			d.finish(vm)
		}
	}
	plan.compileSnapshots(o)
	errs = slices.Concat(errs, spanErrs, plan.checkKept(), plan.checkTopics(), plan.checkUpdates(), plan.compileDismiss())
	if errs == nil {
		errs = slices.Concat(plan.compileMoving(compilers), plan.compileHaving(vm), plan.checkTimestamps(), plan.checkSinkTypes())
		for _, d := range compilers {
			errs = append(errs, d.misreadInResults()...)
			errs = append(errs, d.checkRepeatedKeys()...)
		}
		errs = slices.Concat(errs, plan.compileLasting(), plan.checkExport(), plan.checkLists())
	}
	if errs == nil {
		for i, d := range compilers {
			plan.identify(i, d)
			plan.hashBasis(d)
			d.hashTables()
			d.noteMispricing()
		}
	}
	return plan, errs
}

// checkAggregateNames finds aggregates whose names belong to groups or the window. Names that
// belong to fields are found once the fields are known.
func (p *Plan) checkAggregateNames() (errs spec.Errors) {
	taken := p.taken()
	for _, a := range p.Spec.Aggregates {
		if other, ok := taken[a.Name]; ok {
			errs = append(errs, p.Spec.Errorf("aggregates."+a.Name, "this name is already used by %s", other))
		}
	}
	return errs
}

func validGlob(g string) bool {
	_, err := path.Match(g, "")
	return err == nil
}

// DidYouMean suggests a known word near to one that is not known: " (did you
// mean x?)", or "".
func DidYouMean(word string, known []string) string {
	if s := spec.Suggest(word, known); s != "" {
		return fmt.Sprintf(" (did you mean %s?)", s)
	}
	return ""
}
