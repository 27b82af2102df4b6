package expression

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/parser/lexer"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/spec"
)

// This file guesses which function an unknown name stands for.

// elsewhere maps the names that functions have in other languages to ours.
var elsewhere = map[string]string{
	"ln": "log", "lg": "log10", "fabs": "abs", "power": "pow", "fmod": "mod", "remainder": "mod", "int": "trunc", "ceiling": "ceil",
	"arcsin": "asin", "arccos": "acos", "arctan": "atan", "arctan2": "atan2", "degrees": "deg", "radians": "rad",
	"clip": "clamp", "least": "min", "greatest": "max", "length": "len", "strlen": "len", "lowercase": "lower", "uppercase": "upper",
	"avg": "mean", "average": "mean", "std": "stdev", "stddev": "stdev", "variance": "var_samp", "percentile": "quantile",
	"distinct": "count_distinct", "countif": "count_if", "nunique": "count_distinct", "uniq": "count_distinct",
	"sd": "stdev", "var": "var_samp", "q2": "median", "p0": "min", "p100": "max", "minimum": "min", "maximum": "max", "total": "sum", "spread": "range",
	"regrslope": "slope", "deriv": "slope", "derivative": "slope", "trend": "slope", "linearregression": "slope", "correlation": "corr", "pearson": "corr",
	"argmax": "max_by", "argmin": "min_by", "firstvalue": "first", "lastvalue": "last", "earliest": "first", "latest": "last",
	"earliestbyoffset": "first", "latestbyoffset": "last", "hll": "approx_count_distinct", "hyperloglog": "approx_count_distinct",
	"approxdistinct": "approx_count_distinct", "cardinality": "approx_count_distinct", "dcount": "approx_count_distinct",
	"windowstart": "window_start", "windowend": "window_end", "tumblestart": "window_start", "tumbleend": "window_end",
	"float": "number", "double": "number", "cast": "number", "tonumber": "number", "tofloat": "number", "parsefloat": "number",
	"substr": "substring", "slice": "substring", "left": "substring", "mid": "substring", "splitpart": "split", "regexpextract": "extract", "regexpsubstr": "extract",
	"timestamp": "epoch", "unixtimestamp": "epoch", "tounixtime": "epoch", "totimestamp": "epoch", "parsetime": "epoch", "strptime": "epoch", "seconds": "epoch",
	"tostring": "string", "str": "string", "tochar": "string", "concatws": "concat", "strcat": "concat", "join": "concat",
	"regexreplace": "replace_regex", "replaceregexp": "replace_regex", "distinctcount": "count_distinct",
	"dayofweek": "weekday", "isodow": "weekday", "dayofmonth": "day", "hourofday": "hour",
	"jsonextract": "json", "jsonextractstring": "json", "jsonextractscalar": "json", "jsonvalue": "json", "extractjsonfield": "json",
	"getjsonobject": "json", "fromjson": "json", "parsejson": "json", "parsecsv": "csv", "parselogfmt": "logfmt", "parsekeyvalue": "logfmt",
	"parseduration": "duration", "parsetimestamp": "epoch", "strtodate": "epoch",
	"wrap": wrapping, "unwrap": wrapping, "wraparound": wrapping, "rollover": wrapping,
}

// absent are functions that people look for, with the reason why they do not exist.
// Some would make a result depend on when it is computed, others need arrays.
var absent = map[string]string{
	"now":      "expressions cannot read the clock, so that the same records always give the same results",
	"date":     "times are represented as seconds; use `epoch(s)` to convert a string",
	"datediff": "subtract the two times, which gives seconds",
	"coalesce": "write a ?? b",
	"ifnull":   "write a ?? b",
	"isnull":   "write x == nil",
	"random":   "there are no random numbers, so that the same records always give the same results",
	"rand":     "there are no random numbers, so that the same records always give the same results",
	"if":       "write condition ? a : b",
	"filter":   "expressions cannot loop over arrays; to count the records of a window that meet a condition, use count_if",
	"map":      "expressions cannot loop over arrays; an expression is already computed for each record",
	"reduce":   "expressions cannot loop over arrays; to combine the records of a window, use aggregate functions",
}

const (
	inPreviousWindow = `an expression sees only one window. To compare it with the one before, follow the recipe ` +
		`"Change since the previous window" in docs/guides/comparing-windows.md`
	inTop  = "to rank the groups of a window, use the top setting, as in `top: {n: 3, by: count, rank: place}`. "
	asList = "use `collect_list(x, 100)` under aggregates for the first 100 values, or `collect_set(x, 100)` for distinct ones. " +
		"Both give an array"
)

// replaced are functions of SQL whose job is done in another way. Their calls often have syntax of their own, such as
// OVER or ORDER BY, so they are also looked for in a source that cannot be parsed.
var replaced = map[string]string{
	"lag": inPreviousWindow, "lead": inPreviousWindow,
	"row_number": inTop + "If you set top.ties to break, top.rank is ROW_NUMBER. To drop repeated records, use source.unique",
	"rank":       inTop + "top.rank is then RANK, and top.per is PARTITION BY",
	"dense_rank": inTop + "top.rank is then RANK, which skips places after a tie",
	"array_agg":  asList, "string_agg": asList, "group_concat": asList, "listagg": asList,
	"regexp_replace": "use replace_regex, as in `replace_regex(s, \"(a+)b\", \"$1\")`. It replaces every match, and $1 stands for a group",
}

// overWindow is the message for OVER after any other function.
const overWindow = "OVER is not supported. An aggregate covers the records of one window and group, so use window and " +
	"group_by instead. For moving averages and other comparisons across windows, see docs/guides/comparing-windows.md"

// replacedCall explains the first call of a replaced function, or else an OVER, in a source that cannot be parsed. It
// returns nil if there is neither.
func (s *scanned) replacedCall() *Error {
	var over *Error
	for i := 1; i < len(s.tokens); i++ {
		before, t := s.tokens[i-1], s.tokens[i]
		instead, isReplaced := replaced[strings.ToLower(before.Value)]
		if isReplaced && before.Is(lexer.Identifier) && t.Is(lexer.Bracket, "(") {
			return &Error{Offset: s.at(before), Msg: "unknown function " + before.Value + ": " + instead}
		}
		if over == nil && before.Is(lexer.Bracket, ")") && t.Is(lexer.Identifier) && strings.EqualFold(t.Value, "over") {
			over = &Error{Offset: s.at(t), Msg: overWindow}
		}
	}
	return over
}

// percentile matches what other tools call quantiles: p95, p99.9, perc_50. p999 is p99.9.
var percentile = regexp.MustCompile(`^(?:p|q|pct|perc|percentile|quantile)[_-]?(?:([0-9]{1,2})(?:[._]([0-9]{1,3}))?|(99)([0-9]{1,3}))$`)

// Percentile returns the quantile that a name such as p95 stands for.
func Percentile(name string) (q float64, ok bool) {
	p := percentile.FindStringSubmatch(strings.ToLower(name))
	if p == nil || len(name) == 2 && name[0]|0x20 == 'q' { // q2 is a quartile
		return 0, false
	}
	q, err := strconv.ParseFloat(p[1]+p[3]+"."+p[2]+p[4]+"e-2", 64)
	return q, err == nil
}

// unknown completes "unknown function NAME".
func unknown(word string, known []string) string {
	if why := cmp.Or(absent[strings.ToLower(word)], replaced[strings.ToLower(word)]); why != "" {
		return ": " + why
	}
	if names := likely(word, known); names != nil {
		return "; did you mean " + strings.Join(names, " or ") + "?"
	}
	if q, ok := Percentile(word); ok && slices.Contains(known, "quantile") {
		return fmt.Sprintf(`; did you mean quantile(x, %g, "r7")?`, q)
	}
	return "; run `aggrun functions` to list them"
}

// likely returns the one or two known names that word probably stands for, or nil.
func likely(word string, known []string) []string {
	first := Suggest(word, known)
	if first == "" {
		return nil
	}
	// Of equally near names, spec.Suggest takes the one that it meets first, so from the other end it finds a rival.
	backwards := slices.Clone(known)
	slices.Reverse(backwards)
	return slices.Compact([]string{first, Suggest(word, backwards)})
}

// Suggest returns the known function or operation that word probably stands for, or "". It knows the names of other
// languages.
func Suggest(word string, known []string) string {
	if k := elsewhere[strings.ToLower(strings.ReplaceAll(word, "_", ""))]; slices.Contains(known, k) {
		return k
	}
	// p95 stands for all percentiles. A similar name would be another percentile, so it is of no use.
	if q, ok := Percentile(word); ok && slices.Contains(known, "p95") {
		f, _ := functions.Lookup(strings.Replace(fmt.Sprintf("p%.5g", 100*q), "p99.9", "p999", 1))
		return f.Name
	}
	return spec.Suggest(word, known)
}

// callable returns the names of the functions of values and, if aggregates is set,
// of the aggregates too.
func callable(aggregates bool) (names []string) {
	for i := range scalars {
		names = append(names, scalars[i].name)
	}
	if aggregates {
		names = append(names, functions.Names()...)
	}
	return names
}
