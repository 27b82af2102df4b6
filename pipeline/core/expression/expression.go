// Package expression implements the expression language of specs, which is used in where, derive and aggregates. The
// planner parses an expression, checks its types and compiles it, and the core then evaluates it over columns of rows:
//
//	Parser.Parse or ParseAggregates -> Tree -> Tree.Infer -> Checked -> Checked.Compile -> Expression
//	Expression.NewEvaluator -> Evaluator.Numbers or Evaluator.Texts -> one value for each row
//
// # The language
//
// The syntax is that of expr-lang, whose parser reads it, without the features that are not needed to process a record:
// arrays, maps, lambdas and the current time. No other package depends on expr-lang.
//
// Values are numbers, booleans and strings. Every number is a float64, including integers. Division follows IEEE 754, %
// is math.Mod, and both ^ and ** are math.Pow. As an exception, comparisons, differences and remainders of fields are
// exact for integers of up to 64 bits (exact.go).
//
// Missing values follow the three-valued logic of SQL (operators.go). NaN counts as missing, even if it is the result
// of a computation, whereas infinity is an ordinary value.
//
// An expression is limited to 4 KiB and 500 nodes, and the language has no loops, so its size bounds the cost of
// evaluating it.
//
// # Types
//
// This package knows no schemas, so it infers the type of a field from how the field is used (check.go). A field is
// Text if it is combined with a string or passed to a string function, Boolean if it is used as a condition, and Number
// if it is used in arithmetic. Any other field is a Value, whose type can differ from record to record (values.go). The
// inferred types are compared with the schemas later, when these are known.
//
// # Evaluation
//
// A checked tree is lowered to terms (lower.go), which two back ends can evaluate with bit-identical results. The
// default back end applies one operation at a time to a run of rows (columns.go). The other, which Options.VM selects,
// runs expr-lang's virtual machine row by row (machine.go).
package expression

// Type is the type of a value.
type Type uint8

// The types. Any means that each of them will do; no value has it.
const (
	Any Type = iota
	Number
	Boolean
	Text
	Rest  // of a Read alone: what a Number loses of a whole number, or of a time
	Whole // of a Scope, and for Check: a Number that has a Rest
	// Value is a number, boolean or string, as each row has it. It is encoded as a group value,
	// in a column of Input.Texts.
	Value
	Presence // of a Read alone: any number where the name has a value, of whatever type
	Seconds  // of a Read alone: a Number, or the seconds since the epoch of a time in a string
	Float    // of a Read alone: 1 where a Number is a float, of 32 bits
)

func (t Type) String() string {
	return [...]string{
		"anything", "a number", "a condition", "a string", "a rest", "a whole number", "a value", "a presence", "a number or a time", "a float",
	}[t]
}

// inBytes reports whether the type's columns are those of Input.Texts.
func (t Type) inBytes() bool { return t == Text || t == Value }

// Scope returns the type of a name that is known before any schema is, such as a
// derived field. It returns false for a field, whose type is then inferred. Fields have
// rests, and so have names of type Whole. A name
// of type Boolean may be read as a number, 1 or 0. The types of $key, $topic and
// $partition are known without a Scope.
type Scope func(name string) (Type, bool)

// Tree is a parsed expression. It is immutable.
type Tree struct {
	source string
	root   *node
	nodes  int
	names  []name
	call   *Call // the call whose argument the tree is, or nil

	ofResult     bool // its names are the values of a result
	isAggregated bool // it is evaluated for results and not for records, so none of its values is stored with a window
}

// Read is a name that an expression reads.
type Read struct {
	// Name is $key, $topic, $partition or the path of a field (a, a.b, wave[3],
	// wave[3].x). For a call it is the call's Key.
	Name string
	// Call is an index in the calls of ParseAggregates, or -1 for a name.
	Call int
	Type Type
	// Open is true if no use decides the type, so that any type fits. After Check, Type is
	// then Number as a guess.
	Open bool
	// Guarded is true if the expression provides for a missing value: it compares the name
	// with nil, or each use is on the left of ??.
	Guarded bool
	// Offset is the place of the first use, in bytes of the source.
	Offset int
	// Clock is true if the name is, by itself, the argument of hour or its like. If it names the event time,
	// the caller can give the whole seconds of that instead, whatever unit and zone the field has.
	Clock bool
}

// Options choose how an expression is evaluated.
type Options struct {
	VM bool // always evaluate by expr's virtual machine, to compare it with the columns
}
