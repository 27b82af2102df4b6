package expression

import (
	"bytes"
	"math"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/textparts"
)

// scalar is a function of values. Parsing, checking, both back ends and the
// documentation read this table.
type scalar struct {
	name, doc string
	args      []argument
	more      bool // the last argument may be repeated; does is then applied from the left
	optional  bool // the last argument may be left out
	gives     Type

	does    *primitive
	pattern func(call *node) *primitive // instead of does, if the second argument is a regular expression
	cut     cutter                      // instead of does, if it takes a line apart
	shows   func(local int64) int64     // instead of does, of a function that reads a clock
}

type argument struct {
	name string
	typ  Type
}

// A Scalar documents a function of values.
type Scalar struct {
	Signature string // "clamp(x, low, high)"
	Doc       string
}

// Scalars returns the functions of values, in the order of the documentation.
func Scalars() []Scalar {
	all := make([]Scalar, len(scalars))
	for i := range scalars {
		all[i] = Scalar{Signature: scalars[i].signature(), Doc: scalars[i].doc}
	}
	return all
}

func (s *scalar) signature() string {
	var list strings.Builder
	for i, a := range s.args {
		switch {
		case s.optional && i == len(s.args)-1:
			list.WriteString("[, " + a.name + "]")
		case i > 0:
			list.WriteString(", " + a.name)
		default:
			list.WriteString(a.name)
		}
	}
	if s.more {
		list.WriteString(", ...")
	}
	return s.name + "(" + list.String() + ")"
}

// takes returns the type of argument i.
func (s *scalar) takes(i int) Type { return s.args[min(i, len(s.args)-1)].typ }

var scalars = []scalar{
	numeric1("abs", "the absolute value", math.Abs),
	numeric1("sign", "1 if x is positive, -1 if it is negative, and 0 if it is zero", sign),
	numeric1("ceil", "x rounded up to an integer", math.Ceil),
	numeric1("floor", "x rounded down to an integer", math.Floor),
	{
		name: "round", doc: "x rounded to n decimal places, or to an integer if you omit n, with halves rounded away from zero; " +
			"a negative n rounds to tens, hundreds and so on",
		args: typed(Number, "x", "n"), optional: true, gives: Number, does: of1(math.Round),
	},
	numeric1("trunc", "x without its fractional part", math.Trunc),
	{name: "sqrt", doc: "the square root", args: typed(Number, "x"), gives: Number, does: loop1(math.Sqrt, roots)},
	numeric1("cbrt", "the cube root", math.Cbrt),
	numeric1("exp", "the constant e raised to the power of x", math.Exp),
	numeric1("expm1", "`exp(x) - 1`, computed accurately even when x is small", math.Expm1),
	numeric1("log", "the natural logarithm", math.Log),
	numeric1("log2", "the base-2 logarithm", math.Log2),
	numeric1("log10", "the base-10 logarithm", math.Log10),
	numeric1("log1p", "`log(1 + x)`, computed accurately even when x is small", math.Log1p),
	{name: "pow", doc: "x raised to the power of y, which you can also write as `x ^ y`", args: typed(Number, "x", "y"), gives: Number, does: power},
	{name: "mod", doc: "the remainder after dividing x by y, with the same sign as x; you can also write `x % y`", args: typed(Number, "x", "y"), gives: Number, does: modulo},
	{name: "hypot", doc: "`sqrt(x^2 + y^2)`, computed without intermediate overflow", args: typed(Number, "x", "y"), gives: Number, does: of2(whenPresent(math.Hypot))},
	{name: "min", doc: "the smallest of two or more values; the result is missing if any of them is missing", args: typed(Number, "x", "y"), more: true, gives: Number, does: of2(least)},
	{name: "max", doc: "the largest of two or more values; the result is missing if any of them is missing", args: typed(Number, "x", "y"), more: true, gives: Number, does: of2(greatest)},
	{name: "clamp", doc: "x limited to the range from low to high", args: typed(Number, "x", "low", "high"), gives: Number, does: of3(clamp)},
	numeric1("sin", "the sine of an angle in radians", math.Sin),
	numeric1("cos", "the cosine of an angle in radians", math.Cos),
	numeric1("tan", "the tangent of an angle in radians", math.Tan),
	numeric1("asin", "the arcsine, in radians", math.Asin),
	numeric1("acos", "the arccosine, in radians", math.Acos),
	numeric1("atan", "the arctangent, in radians", math.Atan),
	{name: "atan2", doc: "the angle of the point (x, y), in radians", args: typed(Number, "y", "x"), gives: Number, does: of2(math.Atan2)},
	numeric1("sinh", "the hyperbolic sine", math.Sinh),
	numeric1("cosh", "the hyperbolic cosine", math.Cosh),
	numeric1("tanh", "the hyperbolic tangent", math.Tanh),
	numeric1("deg", "an angle in radians, converted to degrees", degrees),
	numeric1("rad", "an angle in degrees, converted to radians", radians),
	{name: "lower", doc: "s converted to lower case", args: typed(Text, "s"), gives: Text, does: changing(bytes.ToLower)},
	{name: "upper", doc: "s converted to upper case", args: typed(Text, "s"), gives: Text, does: changing(bytes.ToUpper)},
	{name: "trim", doc: "s with leading and trailing spaces removed", args: typed(Text, "s"), gives: Text, does: changing(bytes.TrimSpace)},
	{name: "string", doc: "x as text, written as in a JSON result; a string stays as it is", args: typed(Any, "x"), gives: Text},
	{
		name: "concat", doc: "two or more values of any type, joined as text; the result is missing if any of them is missing",
		args: typed(Any, "x", "y"), more: true, gives: Text,
	},
	{name: "number", doc: "s parsed as a number, or `epoch(s)` if s is a date; the result is missing if s is neither", args: typed(Text, "s"), gives: Number, does: measuring(numberOrTime)},
	{
		name: "epoch", doc: "s parsed as a time, in seconds since the Unix epoch; the result is missing if s is not a time; " +
			"a time from syslog, such as Dec 24 18:00:00, gets the year that is nearest to the Kafka timestamp; " +
			"for other spellings, give a constant layout of strptime, such as `\"%d.%m.%Y %H:%M:%S\"`",
		args: typed(Text, "s", "layout"), optional: true, gives: Number,
	},
	{
		name: "duration", doc: "s parsed as a length of time, such as `12ms` or `1m2s`, in seconds; the result is missing if s has no unit",
		args: typed(Text, "s"), gives: Number, does: measuring(textparts.Duration),
	},
	ofClock("hour", "the hour of the day, from 0 to 23; zone defaults to `window.timezone`", hourOf),
	ofClock("minute", "the minute of the hour, from 0 to 59", minuteOf),
	ofClock("weekday", "the day of the week, from 1 (Monday) to 7 (Sunday)", weekdayOf),
	ofClock("day", "the day of the month, from 1 to 31", dayOf),
	ofClock("month", "the month of the year, from 1 to 12", monthOf),
	{name: "len", doc: "the number of characters in s", args: typed(Text, "s"), gives: Number, does: measuring(length)},
	{name: "indexOf", doc: "the zero-based character position at which part first occurs in s, or -1 if it does not occur", args: typed(Text, "s", "part"), gives: Number, does: relating(indexOf)},
	{name: "hasPrefix", doc: "true if s starts with part; you can also write `s startsWith part`", args: typed(Text, "s", "part"), gives: Boolean, does: operators[opStartsWith]},
	{name: "hasSuffix", doc: "true if s ends with part; you can also write `s endsWith part`", args: typed(Text, "s", "part"), gives: Boolean, does: operators[opEndsWith]},
	{
		name: "substring", doc: "the n characters starting at the zero-based position i, or the rest of s if you omit n; " +
			"the result is missing if i or n is negative",
		args: []argument{{"s", Text}, {"i", Number}, {"n", Number}}, optional: true, gives: Text, does: of3(substring),
	},
	{
		name: "split", doc: "the part at index i (0 for the first, -1 for the last) when s is split at each separator; " +
			"the result is missing if there is no such part; you can also write `split(s, separator)[i]`",
		args: []argument{{"s", Text}, {"separator", Text}, {"i", Number}}, gives: Text, cut: (*textparts.Marks).Split,
	},
	{
		name: "word", doc: "the word at index i (0 for the first, -1 for the last) when s is split at runs of spaces and tabs; " +
			"a part in double quotes or square brackets is one word, without these marks",
		args: []argument{{"s", Text}, {"i", Number}}, gives: Text, cut: cutWord,
	},
	{
		name: "csv", doc: "the cell at index i (0 for the first, -1 for the last) of s, which is a row of CSV, without its quotes; " +
			"separator defaults to a comma",
		args: []argument{{"s", Text}, {"i", Number}, {"separator", Text}}, optional: true, gives: Text, cut: (*textparts.Marks).CSV,
	},
	{
		name: "logfmt", doc: "the value of key in s, which has pairs such as level=info, without its quotes",
		args: typed(Text, "s", "key"), gives: Text, cut: cutLogfmt,
	},
	{
		name: "json", doc: "the value at a constant path, such as `\"items[0].price\"`, as text; the result is missing if s is not JSON",
		args: typed(Text, "s", "path"), gives: Text,
	},
	{
		name: "extract", doc: "the text captured by the first group in regex (which must be a constant), " +
			"or the whole match if there are no groups; the result is missing if s does not match",
		args: typed(Text, "s", "regex"), gives: Text, pattern: extracting,
	},
	{name: "replace", doc: "s with every occurrence of old replaced by new; the result is missing if it would exceed 1 MiB", args: typed(Text, "s", "old", "new"), gives: Text, does: of3(replace)},
	{
		name: "replace_regex", doc: "s after every match of regex has been replaced by with, in which `$1` stands for the first group; " +
			"both must be constants; the result is missing if it would exceed 1 MiB",
		args: typed(Text, "s", "regex", "with"), gives: Text, pattern: replacing,
	},
	{name: "hash", doc: "an integer from 0 to 2^53 - 1 that is the same in every release; each value can be of any type, or even missing", args: typed(Any, "x"), more: true, gives: Number},
}

// typed returns arguments that have one type.
func typed(t Type, names ...string) (args []argument) {
	for _, name := range names {
		args = append(args, argument{name, t})
	}
	return args
}

func numeric1(name, doc string, f func(float64) float64) scalar {
	return scalar{name: name, doc: doc, args: typed(Number, "x"), gives: Number, does: of1(f)}
}

func scalarNamed(name string) *scalar {
	for i := range scalars {
		if scalars[i].name == name {
			return &scalars[i]
		}
	}
	return nil
}

func sign(x float64) float64 {
	switch {
	case x > 0:
		return 1
	case x < 0:
		return -1
	}
	return x
}

// The builtins min and max return NaN if an argument is NaN. math.Min and math.Max
// can return an infinity instead.
func least(x, y float64) float64 { return min(x, y) }

func greatest(x, y float64) float64 { return max(x, y) }

func clamp(x, low, high float64) float64 { return min(max(x, low), high) }

func degrees(x float64) float64 { return x * (180 / math.Pi) }

func radians(x float64) float64 { return x * (math.Pi / 180) }
