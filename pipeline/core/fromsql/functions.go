package fromsql

import (
	"cmp"
	"strings"

	"github.com/aggrun/aggrun/functions"
)

// This file translates calls. A function that it does not know stays as it is written, for the planner to judge.

// counterpart is the function of aggrun that takes the same arguments as one of SQL.
type counterpart struct {
	name      string // "" if it is the same, in lower case
	gives     kind
	fraction  bool // its result is no integer in SQL
	aggregate bool
	note      string
}

const (
	nullNote   = "min and max of several values are missing if any value is, whereas PostgreSQL and DuckDB skip NULL."
	sampleNote = "This is the statistic of a sample, whereas MySQL computes that of the population."
)

var counterparts = map[string]counterpart{
	"sum":                   {gives: numeric, aggregate: true},
	"min":                   {gives: numeric, aggregate: true},
	"max":                   {gives: numeric, aggregate: true},
	"avg":                   {name: "mean", gives: numeric, fraction: true, aggregate: true},
	"mean":                  {gives: numeric, fraction: true, aggregate: true},
	"median":                {gives: numeric, aggregate: true},
	"stddev":                {name: "stddev_samp", gives: numeric, fraction: true, aggregate: true, note: sampleNote},
	"variance":              {name: "var_samp", gives: numeric, fraction: true, aggregate: true, note: sampleNote},
	"stddev_samp":           {gives: numeric, fraction: true, aggregate: true},
	"stddev_pop":            {gives: numeric, fraction: true, aggregate: true},
	"var_samp":              {gives: numeric, fraction: true, aggregate: true},
	"var_pop":               {gives: numeric, fraction: true, aggregate: true},
	"corr":                  {gives: numeric, fraction: true, aggregate: true},
	"count_if":              {gives: numeric, aggregate: true},
	"count_distinct":        {gives: numeric, aggregate: true},
	"approx_count_distinct": {gives: numeric, aggregate: true},
	"min_by":                {aggregate: true},
	"max_by":                {aggregate: true},

	"abs":         {gives: numeric},
	"sign":        {gives: numeric},
	"ceil":        {gives: numeric},
	"ceiling":     {name: "ceil", gives: numeric},
	"floor":       {gives: numeric},
	"round":       {gives: numeric},
	"trunc":       {gives: numeric},
	"mod":         {gives: numeric},
	"sqrt":        {gives: numeric, fraction: true},
	"exp":         {gives: numeric, fraction: true},
	"pow":         {gives: numeric, fraction: true},
	"power":       {name: "pow", gives: numeric, fraction: true},
	"ln":          {name: "log", gives: numeric, fraction: true},
	"log":         {gives: numeric, fraction: true, note: "log is the natural logarithm, whereas PostgreSQL's is log10."},
	"log2":        {gives: numeric, fraction: true},
	"log10":       {gives: numeric, fraction: true},
	"least":       {name: "min", gives: numeric, note: nullNote},
	"greatest":    {name: "max", gives: numeric, note: nullNote},
	"lower":       {gives: textual},
	"upper":       {gives: textual},
	"trim":        {gives: textual, note: "trim removes tabs and line breaks as well as spaces."},
	"replace":     {gives: textual},
	"length":      {name: "len", gives: numeric},
	"char_length": {name: "len", gives: numeric},
	"concat": {gives: textual, note: "concat is missing if any value is, whereas PostgreSQL and DuckDB skip NULL. " +
		`To skip a value, write string(x) ?? "".`},
}

// function reads what follows a name and its opening parenthesis.
func (p *parser) function(at token) term {
	name := strings.ToLower(at.text)
	switch {
	case name == "cast", name == "try_cast":
		return p.cast(at)
	case name == "count":
		return p.count(at)
	case name == "percentile_cont":
		return p.percentile(at)
	case name == "extract" && p.ahead(1).is("FROM"):
		return p.partOfTime(at)
	case p.peek().is("DISTINCT") && counterparts[name].aggregate:
		return p.refuse(at, at.text+"(DISTINCT ...)", "Only count_distinct works on distinct values. To drop repeated records, use source.unique.")
	}
	args := p.list(")")
	if t, ok := p.rewritten(at, args); ok {
		return t
	}
	known, ok := counterparts[name]
	if f, _ := functions.Lookup(at.text); f.Kind == functions.Samples && len(args) > 0 { // such as p95, which may have a FILTER too
		known = counterparts["median"]
		ok = true
	}
	if !ok || len(args) == 0 {
		return call(at.text, unknown, args...)
	}

	name = cmp.Or(known.name, name)
	if name != at.text {
		p.habit(at, at.text)
	}
	if known.note != "" {
		p.note("%s", known.note)
	}
	var t term
	switch isExtreme := name == "min" || name == "max"; {
	case isExtreme && !known.aggregate && len(args) == 1:
		return args[0] // min(x) would be the aggregate.
	case known.aggregate && (!isExtreme || len(args) == 1):
		t = p.aggregate(name, known.gives, args)
	default:
		t = call(name, known.gives, args...)
	}
	t.fraction = known.fraction || args[0].fraction && (name == "sum" || name == "abs")
	return t
}

// rewritten translates the functions of SQL that become operators, or that count positions from 1.
func (p *parser) rewritten(at token, args []term) (t term, ok bool) {
	switch n := len(args); {
	case at.is("COALESCE", "IFNULL", "NVL") && n > 1:
		t = firstPresent(args...)
	case at.is("NULLIF") && n == 2:
		t = choice(p.comparison(at, args[0], "==", args[1]), nothing, args[0])
		t.nonzero = args[1].constant && args[1].kind == numeric && !args[1].nonzero
	case at.is("IF", "IIF", "IFF") && n == 3:
		t = choice(args[0], args[1], args[2])
	case at.is("INSTR", "STRPOS") && n == 2:
		t = arithmetic(call("indexOf", numeric, args...), "+", integerOf(1), bindsSum)
	case at.text == "substring" && n > 1: // This is a function of aggrun too, so it is no sign of SQL by itself.
		if from, isWhole := args[1].whole(); isWhole && from >= 1 {
			args[1] = integerOf(from - 1)
			p.note("The position in substring is lowered by 1, because SQL counts from 1 and aggrun from 0.")
		} else {
			p.note("substring counts positions from 0, whereas SQL counts from 1.")
		}
		return call(at.text, textual, args...), true
	case at.is("SUBSTR", "SUBSTRING") && n > 1:
		from, isWhole := args[1].whole()
		if !isWhole || from < 1 {
			return p.refuse(at, at.text+" with this position", "Use substring(s, i, n), which counts positions from 0 and takes no negative ones."), true
		}
		args[1] = integerOf(from - 1)
		t = call("substring", textual, args...)
	default:
		return t, false
	}
	p.habit(at, at.text)
	return t, true
}

// partOfTime reads what follows "EXTRACT(".
func (p *parser) partOfTime(at token) term {
	p.habit(at, at.text)
	part := p.take()
	p.expect("FROM")
	x := p.expression()
	p.expect(")")
	name := strings.ToLower(part.text)
	switch {
	case part.is("ISODOW"):
		name = "weekday"
	case !part.is("HOUR", "MINUTE", "DAY", "MONTH"):
		return p.refuse(at, at.text+" of "+part.text, "The functions of times are epoch, hour, minute, weekday, day and month.")
	}
	p.note("%s uses window.timezone, which is UTC by default, and reads a number as seconds unless it is the event time.", name)
	return call(name, numeric, x)
}
