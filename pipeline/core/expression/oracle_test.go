package expression

import (
	"fmt"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/zones"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file has a simple second implementation. It walks a generated tree for one
// row, as the package comment describes the language. It uses no code of parsing,
// checking or either back end.

// oracle evaluates trees over one row of data.
type oracle struct {
	*data
	fields []field
	row    int
}

// value returns a float64, a bool or a string, or nil if t is missing.
func (o oracle) value(t *tree) any {
	v := o.evaluate(t)
	if x, ok := v.(float64); ok && math.IsNaN(x) {
		return nil
	}
	return v
}

func (o oracle) number(t *tree) float64 { return o.value(t).(float64) }
func (o oracle) truth(t *tree) bool     { return o.value(t).(bool) }
func (o oracle) text(t *tree) string    { return o.value(t).(string) }

// evaluate walks t once: its arguments become constants.
func (o oracle) evaluate(t *tree) any {
	switch t.what {
	case "constant":
		return t.constant
	case "number":
		return t.number
	case "boolean":
		return t.truth
	case "text":
		return t.text
	case "nil":
		return nil
	case "field":
		return o.read(t.field)
	}
	flat, v := *t, make([]any, len(t.args))
	flat.args = nil
	for i, a := range t.args {
		v[i] = o.value(a)
		flat.args = append(flat.args, &tree{what: "constant", typ: a.typ, constant: v[i]})
	}
	switch {
	case t.what == "hash":
		return documentedHashOfAll(v)
	case t.what == "??" && v[0] != nil:
		return v[0]
	case t.what == "??", t.what == "?" && v[0] == true:
		return v[1]
	case t.what == "?":
		return v[2]
	case t.what == "== nil", t.what == "!= nil":
		return (v[0] == nil) == (t.what == "== nil")
	case t.what == "&&" && slices.Contains(v, false):
		return false
	case t.what == "||" && slices.Contains(v, true):
		return true
	case slices.Contains(v, nil):
		return nil
	case t.typ == Number:
		return o.numeric(&flat)
	case t.typ == Boolean:
		return o.condition(&flat)
	}
	return o.textual(&flat)
}

func (o oracle) read(field int) any {
	switch typ := o.fields[field].typ; {
	case typ == Text && o.texts[field][o.row] == nil, typ != Text && math.IsNaN(o.numbers[field][o.row]):
		return nil
	case typ == Text:
		return string(o.texts[field][o.row])
	case typ == Boolean:
		return o.numbers[field][o.row] == 1
	}
	return o.numbers[field][o.row]
}

// clocks are the functions that read a clock, by Go's own calendar.
var clocks = map[string]func(time.Time) int{
	"hour": time.Time.Hour, "minute": time.Time.Minute, "day": time.Time.Day,
	"month":   func(t time.Time) int { return int(t.Month()) },
	"weekday": func(t time.Time) int { return (int(t.Weekday())+6)%7 + 1 },
}

func (o oracle) clock(t *tree) float64 {
	seconds, zone := o.number(t.args[0]), time.UTC
	if math.Abs(seconds) > (1<<62)/1e9 {
		return math.NaN()
	}
	if len(t.args) > 1 {
		zone, _ = zones.Load(o.text(t.args[1]))
	}
	return float64(clocks[t.what](time.Unix(int64(math.Floor(seconds)), 0).In(zone)))
}

func (o oracle) numeric(t *tree) float64 {
	if clocks[t.what] != nil {
		return o.clock(t)
	}
	if t.what == "len" {
		return float64(len([]rune(o.text(t.args[0]))))
	}
	if t.what == "number of" {
		if v, err := strconv.ParseFloat(strings.TrimSpace(o.text(t.args[0])), 64); err == nil {
			return v
		}
	}
	if t.what == "duration" {
		return oracleDuration(o.text(t.args[0]))
	}
	if t.what == "epoch" && len(t.args) == 2 {
		return oracleEpoch(o.text(t.args[0]), o.text(t.args[1]))
	}
	if t.what == "epoch" || t.what == "number of" {
		if at, err := time.Parse(time.RFC3339, strings.ToUpper(strings.TrimSpace(o.text(t.args[0])))); err == nil {
			return float64(at.Unix())
		}
		return math.NaN()
	}
	if t.what == "indexOf" {
		s, part := o.text(t.args[0]), o.text(t.args[1])
		if i := strings.Index(s, part); i >= 0 {
			return float64(len([]rune(s[:i])))
		}
		return -1
	}
	v := make([]float64, len(t.args))
	for i, a := range t.args {
		v[i] = o.number(a)
	}
	if t.what == "round" && len(v) == 2 {
		return roundedAsDecimal(strconv.FormatFloat(v[0], 'e', -1, 64), v[1])
	}
	if f := functionsOfOne[t.what]; f != nil {
		return f(v[0])
	}
	return many(t.what, v)
}

func many(what string, v []float64) float64 {
	switch what {
	case "+":
		return v[0] + v[1]
	case "-":
		return v[0] - v[1]
	case "*":
		return v[0] * v[1]
	case "/":
		return v[0] / v[1]
	case "%", "mod":
		return math.Mod(v[0], v[1])
	case "^", "pow":
		return math.Pow(v[0], v[1])
	case "hypot":
		return math.Hypot(v[0], v[1])
	case "atan2":
		return math.Atan2(v[0], v[1])
	case "clamp":
		return many("min", []float64{many("max", v[:2]), v[2]})
	}
	m := v[0]
	for _, x := range v[1:] {
		switch {
		case math.IsNaN(m) || math.IsNaN(x):
			m = math.NaN()
		case what == "min":
			m = math.Min(m, x)
		default:
			m = math.Max(m, x)
		}
	}
	return m
}

var functionsOfOne = map[string]func(float64) float64{
	"neg": func(x float64) float64 { return -x }, "pos": func(x float64) float64 { return x },
	"abs": math.Abs, "ceil": math.Ceil, "floor": math.Floor, "round": math.Round, "trunc": math.Trunc,
	"sqrt": math.Sqrt, "cbrt": math.Cbrt, "exp": math.Exp, "expm1": math.Expm1, "log": math.Log, "log2": math.Log2,
	"log10": math.Log10, "log1p": math.Log1p, "sin": math.Sin, "cos": math.Cos, "tan": math.Tan, "asin": math.Asin,
	"acos": math.Acos, "atan": math.Atan, "sinh": math.Sinh, "cosh": math.Cosh, "tanh": math.Tanh,
	"deg": func(x float64) float64 { return x * (180 / math.Pi) }, "rad": func(x float64) float64 { return x * (math.Pi / 180) },
	"sign": func(x float64) float64 {
		if x == 0 || math.IsNaN(x) {
			return x
		}
		return math.Copysign(1, x)
	},
}

func (o oracle) condition(t *tree) bool {
	what, negated := strings.CutPrefix(t.what, "not ")
	if negated {
		positive := *t
		positive.what = what
		return !o.condition(&positive)
	}
	switch what {
	case "!":
		return !o.truth(t.args[0])
	case "&&":
		return o.truth(t.args[0]) && o.truth(t.args[1])
	case "||":
		return o.truth(t.args[0]) || o.truth(t.args[1])
	case "matches":
		return regexp.MustCompile(t.text).MatchString(o.text(t.args[0]))
	case "in":
		for _, e := range t.args[1:] {
			if o.evaluate(t.args[0]) == o.evaluate(e) {
				return true
			}
		}
		return false
	case "==":
		return o.evaluate(t.args[0]) == o.evaluate(t.args[1])
	case "!=":
		return o.evaluate(t.args[0]) != o.evaluate(t.args[1])
	}
	if t.args[0].typ == Number {
		return ordered(what, o.number(t.args[0]), o.number(t.args[1]))
	}
	return o.ofTexts(what, o.text(t.args[0]), o.text(t.args[1]))
}

func (o oracle) ofTexts(what, s, part string) bool {
	switch what {
	case "contains":
		return strings.Contains(s, part)
	case "startsWith", "hasPrefix":
		return strings.HasPrefix(s, part)
	case "endsWith", "hasSuffix":
		return strings.HasSuffix(s, part)
	}
	return ordered(what, s, part)
}

func ordered[T float64 | string](what string, x, y T) bool {
	switch what {
	case "<":
		return x < y
	case "<=":
		return x <= y
	case ">":
		return x > y
	}
	return x >= y
}

func (o oracle) textual(t *tree) any {
	switch t.what {
	case "substring":
		s, from, n := []rune(o.text(t.args[0])), o.number(t.args[1]), o.number(t.args[2])
		if from < 0 || n < 0 {
			return nil
		}
		s = s[int(min(from, float64(len(s)))):]
		return string(s[:int(min(n, float64(len(s))))])
	case "split":
		if o.text(t.args[1]) == "" {
			return nil
		}
		return oraclePart(strings.Split(o.text(t.args[0]), o.text(t.args[1])), o.number(t.args[2]))
	case "word":
		return oraclePart(strings.Fields(o.text(t.args[0])), o.number(t.args[1]))
	case "csv":
		separator := ","
		if len(t.args) == 3 {
			separator = o.text(t.args[2])
		}
		return oraclePart(strings.Split(strings.TrimSuffix(o.text(t.args[0]), "\n"), separator), o.number(t.args[1]))
	case "logfmt":
		return oracleLogfmt(o.text(t.args[0]), o.text(t.args[1]))
	case "json":
		return oracleJSON(o.text(t.args[0]), o.text(t.args[1]))
	case "extract":
		if found := regexp.MustCompile(t.args[1].constant.(string)).FindStringSubmatch(o.text(t.args[0])); found != nil {
			return found[len(found)-1]
		}
		return nil
	case "replace_regex":
		return regexp.MustCompile(o.text(t.args[1])).ReplaceAllString(o.text(t.args[0]), o.text(t.args[2]))
	case "string", "concat":
		text := ""
		for _, a := range t.args {
			text += printed(o.value(a))
		}
		return text
	case "replace":
		if o.text(t.args[1]) == "" {
			return o.text(t.args[0])
		}
		return strings.ReplaceAll(o.text(t.args[0]), o.text(t.args[1]), o.text(t.args[2]))
	case "+":
		return o.text(t.args[0]) + o.text(t.args[1])
	case "lower":
		return strings.ToLower(o.text(t.args[0]))
	case "upper":
		return strings.ToUpper(o.text(t.args[0]))
	}
	return strings.TrimSpace(o.text(t.args[0]))
}

// printed writes a value as the manual says of string(x).
func printed(v any) string {
	x, isNumber := v.(float64)
	switch {
	case isNumber && x == 0:
		return "0"
	case isNumber && !math.IsInf(x, 0):
		return string(format.AppendJSONNumber(nil, x))
	}
	return fmt.Sprint(v)
}

// roundedAsDecimal rounds a printed number as PostgreSQL rounds a numeric.
func roundedAsDecimal(number string, places float64) float64 {
	if places != math.Trunc(places) {
		return math.NaN()
	}
	x, isFinite := new(big.Rat).SetString(number)
	if !isFinite {
		infinite, _ := strconv.ParseFloat(number, 64)
		return infinite
	}
	scale, _ := new(big.Rat).SetString(fmt.Sprintf("1e%d", int(max(-400, min(places, 400)))))
	x.Mul(x, scale)
	x.Add(x, big.NewRat(int64(x.Sign()), 2))
	x.SetInt(new(big.Int).Quo(x.Num(), x.Denom()))
	rounded, _ := x.Quo(x, scale).Float64()
	return rounded
}
