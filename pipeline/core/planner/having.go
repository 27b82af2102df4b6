package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles having and top.by. Both are expressions over the values of one finished result, so they add no
// accumulator, and no stored state depends on them.
//
// The names of groups and aggregates follow from the spec. Those of operations, such as mean_speed, usually depend on
// the fields that the records turn out to have, so they are looked up when windows close (see FindOperation).

// ResultPart says which part of a result a name stands for.
type ResultPart int

// The parts of a result.
const (
	PartCount ResultPart = iota
	PartWindowSize
	PartGroup
	PartAggregate
	PartOperation
)

// ResultRead is a value of a result that an expression reads.
type ResultRead struct {
	expression.Read
	Part ResultPart
	// Index is the position in ResultGroups, Aggregates or Operations, depending on Part.
	Index int
	// Entry is the path within a group that has all entries of an object: host for tags.host under tags.*.
	Entry string
}

// ResultExpression is having or top.by. The position of a read is also that of its column in the expression's input.
type ResultExpression struct {
	*expression.Expression
	Path, Text string // as in the spec
	// Tree is the tree of having or of top.by.
	Tree  *expression.Tree
	Reads []ResultRead
}

// ResultExpressions returns those of having and top.by that the plan has, in this order.
func (p *Plan) ResultExpressions() (all []*ResultExpression) {
	for _, e := range []*ResultExpression{p.Having, p.TopBy} {
		if e != nil {
			all = append(all, e)
		}
	}
	return all
}

// LeavesOutResults reports whether the plan has having or top. A window with records may then have no result.
func (p *Plan) LeavesOutResults() bool { return p.Having != nil || p.TopBy != nil }

// compileHaving compiles having and top for a plan that has no other errors.
func (p *Plan) compileHaving(o expression.Options) spec.Errors {
	var havingErrs, topErrs spec.Errors
	if p.Spec.Having != "" {
		p.Having, havingErrs = p.compileOverResults("having", p.Spec.Having, expression.Boolean, o)
	}
	if p.Spec.Top != nil {
		p.TopBy, topErrs = p.compileOverResults("top.by", p.Spec.Top.By, expression.Number, o)
		if len(p.Groups) == 0 {
			topErrs = append(topErrs, p.Spec.Errorf("top", "there is nothing to rank, because each "+
				"window has only one result. Add group_by with the field whose values you want to rank. To pick "+
				"the largest record of a window instead, use an aggregate such as `max_by(bidder, price)`"))
		} else {
			topErrs = append(topErrs, p.compilePer()...)
		}
		topErrs = append(topErrs, p.checkRank()...)
	}
	return append(havingErrs, topErrs...)
}

// sortOrder matches the end of an expression that is written like ORDER BY in SQL.
var sortOrder = regexp.MustCompile(`(?i)\s(asc|desc)\s*$`)

func (p *Plan) compileOverResults(
	at, text string, want expression.Type, o expression.Options,
) (*ResultExpression, spec.Errors) {
	tree, err := p.parser().ParseResults(text)
	if err != nil && want == expression.Number && sortOrder.MatchString(text) {
		return nil, spec.Errors{p.Spec.Errorf(at, "top always keeps the largest values, so remove asc or desc. "+
			"To keep the smallest, put a minus sign before the value")}
	}
	if err != nil {
		return nil, p.inExpression(at, err)
	}
	if want == expression.Number && len(tree.Names()) == 0 {
		return nil, spec.Errors{p.Spec.Errorf(at, "this value is the same for all results, so top would keep them all. "+
			"Use the name of a result, such as count")}
	}
	var errs spec.Errors
	reads := map[string]ResultRead{}
	for _, name := range tree.Names() {
		read, found := p.findInResult(name.Name)
		switch {
		case (!found || read.Part == PartOperation) && p.isArrayResult(name.Name):
			errs = append(errs, p.Spec.ErrorAt(at, name.Offset, "%s belongs to a result of [:], which is an array and cannot "+
				"be used in %s. Add an aggregate that is a number, such as `max(wave[*])` or `mean(wave[3])`, and use that instead",
				name.Name, at))
		case !found:
			errs = append(errs, p.Spec.ErrorAt(at, name.Offset, "%s", p.notInResult(name.Name)))
		}
		errs = append(errs, p.refuseListInResult(at, name, read)...)
		reads[name.Name] = read
	}
	if errs != nil {
		return nil, errs
	}

	checked, err := tree.Infer(func(name string) (expression.Type, bool) { return p.typeInResult(reads[name]) }, want)
	if err != nil {
		return nil, p.inExpression(at, err)
	}
	e := &ResultExpression{Path: at, Text: text, Tree: tree}
	e.Expression = checked.Compile(func(r expression.Read) int {
		read := reads[r.Name]
		read.Read = r
		e.Reads = append(e.Reads, read)
		return len(e.Reads) - 1
	}, o)
	return e, nil
}

// typeInResult returns the type of a value, or false if it can differ from result to result.
func (p *Plan) typeInResult(read ResultRead) (expression.Type, bool) {
	switch read.Part {
	case PartGroup:
		return expression.Any, false
	case PartAggregate:
		typ := p.Aggregates[read.Index].Type()
		return typ, typ != expression.Value
	}
	return expression.Number, true
}

// findInResult returns what a name stands for. A group can be named as in group_by, or as in the result's record.
func (p *Plan) findInResult(name string) (ResultRead, bool) {
	switch name {
	case "count":
		return ResultRead{Part: PartCount}, true
	case "window_size":
		return ResultRead{Part: PartWindowSize}, true
	case "time":
		return ResultRead{}, false
	}
	for i, a := range p.Spec.Aggregates {
		if a.Name == name {
			return ResultRead{Part: PartAggregate, Index: i}, true
		}
	}
	groups := p.ResultGroups()
	written := p.Spec.Keys()
	for i, g := range groups {
		if !g.Entries && (name == g.Name || name == written[i]) {
			return ResultRead{Part: PartGroup, Index: i}, true
		}
	}
	for i, g := range groups {
		for _, object := range []string{g.Name, strings.TrimSuffix(written[i], stream.AllEntries)} {
			entry, isInside := strings.CutPrefix(name, object+".")
			if g.Entries && isInside && !slices.Contains(p.entriesWithout(written[i]), entry) {
				return ResultRead{Part: PartGroup, Index: i, Entry: entry}, true
			}
		}
	}
	op, found := p.operationOf(name)
	return ResultRead{Part: PartOperation, Index: op}, found && name != p.RankField()
}

// operationOf returns the operation whose results can have a name.
func (p *Plan) operationOf(name string) (op int, found bool) {
	fields, complete := p.fieldsInSpec()
	place, found := p.FindOperation(name, fields)
	if found || complete {
		return place.Operation, found
	}
	// A result has its default name if the one that sink.fields would give it is taken.
	for _, naming := range []stream.Naming{p.Naming, {}} {
		operation, field := naming.Split(name, p.operationNames())
		if operation != "" && field != "" && p.Naming.Of(operation, field) == name {
			return slices.Index(p.operationNames(), operation), true
		}
	}
	return 0, false
}

func (p *Plan) operationNames() (names []string) {
	for _, fn := range p.Operations {
		names = append(names, fn.Name)
	}
	return names
}

// fieldsInSpec returns, by source, the fields with operations that the spec lists or derives. complete is false if
// records can bring further ones.
func (p *Plan) fieldsInSpec() (bySource [][]stream.Field, complete bool) {
	complete = true
	for i, s := range p.Sources {
		fields := slices.Clone(s.fields)
		for _, path := range p.Listed(i) {
			fields = append(fields, s.rename(stream.Field{Path: path}))
		}
		bySource = append(bySource, append(fields, p.ListedArrays(i)...))
		complete = complete && !s.takesAll() && !s.hasGlobs()
	}
	return bySource, complete
}

// OperationPlace says where a result has an operation of a field. Field is a position in the fields of the source.
type OperationPlace struct{ Source, Field, Operation int }

// FindOperation returns the operation that has a name in the results of a shard with these fields, by source.
func (p *Plan) FindOperation(name string, bySource [][]stream.Field) (OperationPlace, bool) {
	var named [][]stream.Field
	for _, fields := range bySource {
		named = append(named, slices.Clone(fields))
	}
	if !p.Naming.Verbatim {
		nameTwins(named)
	}
	for op, fn := range p.Operations {
		if p.Naming.HasOperation() && !strings.Contains(name, fn.Name) {
			continue
		}
		for source, fields := range named {
			for i := range fields {
				if p.Naming.Of(fn.Name, fields[i].Name) == name {
					return OperationPlace{Source: source, Field: i, Operation: op}, true
				}
			}
		}
	}
	return OperationPlace{}, false
}

// notInResult explains that no result has a value with a name.
func (p *Plan) notInResult(name string) string {
	if name == "time" || name == spec.OwnTime {
		return "the time of a result cannot be used here. Add an aggregate such as " +
			"`aggregates: {start: window_start()}`, and use its name"
	}
	if name == p.RankField() {
		return name + " is the rank, which a result gets only after having and top.by have been applied. Limit the " +
			"rank with top.n, or filter by it in a second pipeline that reads this one's sink"
	}
	known := []string{"count", "window_size"}
	known = append(known, p.Spec.Keys()...)
	for _, a := range p.Spec.Aggregates {
		known = append(known, a.Name)
	}
	fields, complete := p.fieldsInSpec()
	for _, op := range p.operationNames() {
		for _, f := range slices.Concat(fields...) {
			known = appendNew(known, p.Naming.Of(op, f.Name))
		}
		if !complete {
			known = append(known, p.Naming.Fill(op, "*"))
		}
	}
	return fmt.Sprintf("the results have no value named %s%s; they have %s", name, DidYouMean(name, known),
		strings.Join(known, ", "))
}

// SuspendedBy takes the names of results that have no value in open windows, as in checkpoint.Lacks. If having or top
// needs one of them, it returns a sentence that says so, with a full stop before it instead of after it.
func (p *Plan) SuspendedBy(lacking []string) string {
	isLacking := func(r ResultRead) bool {
		ofAllFields := r.Part == PartOperation && slices.Contains(lacking, p.Naming.Fill(p.Operations[r.Index].Name, "*"))
		return ofAllFields || slices.Contains(lacking, r.Name)
	}
	noRank := ""
	if p.RankField() != "" {
		noRank = ", and their " + p.RankField() + " has no value"
	}
	switch {
	case p.Having != nil && p.PartialEvery() > 0 && slices.ContainsFunc(p.Having.Reads, isLacking):
		return ". The having condition cannot be checked in a window that lacks its values, so such a window gets no " +
			"partial results, and all of its final results are written"
	case p.Having != nil && slices.ContainsFunc(p.Having.Reads, isLacking):
		return ". The having condition cannot be checked in a window that lacks its values, so all results of such a " +
			"window are written" + noRank
	case p.TopBy != nil && slices.ContainsFunc(p.TopBy.Reads, isLacking):
		return ". A window that lacks the values of top.by cannot be ranked, so top leaves out none of its results" + noRank
	}
	return ""
}
