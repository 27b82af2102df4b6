package expression

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/mistake"
	"github.com/aggrun/aggrun/spec"
)

// This file reads names: fields by their paths, and metadata.

// metadata are the names that every record has in addition to its fields.
var metadata = map[string]Type{"$key": Text, "$topic": Text, "$partition": Number}

// ofSeries are fields of line protocol and OTLP. The planner knows what they are in other formats.
var ofSeries = []string{spec.Measurement, spec.OwnTime}

// header stands for the record's headers, which are strings.
const header = "$header"

// typeOfMetadata returns the type of a name that is no field, or else Any.
func typeOfMetadata(path string) Type {
	if strings.HasPrefix(path, header+".") {
		return Text
	}
	return metadata[path]
}

// outer stands for the record itself, where fields are named from within an envelope.
const outer = "$record"

// field converts a path to a read.
func (b *builder) field(n ast.Node) *node {
	path, at, ok := b.path(n)
	switch {
	case !ok:
		return b.add(opNumber, at)
	case b.place == overAggregates:
		b.errs.addError(&Error{Offset: at, Msg: b.bare(path), mistake: mistake.Mistake{Kind: mistake.BareField, Subject: path}})
		return b.add(opNumber, at)
	case b.place == inParam && b.outer == "increase":
		return b.fail(at, "%s is a field, but the second argument of increase is max_rate, which must be a constant. "+
			"To apply a condition, write `increase_if(x, condition)`", path)
	case b.place == inParam && b.outer == wrapping:
		return b.fail(at, "%s is a field, but the modulus must be a constant, as in `increase(%s)`. "+
			"For counters of different sizes, write one aggregate for each size", path, wrappingExample)
	case b.place == inParam:
		return b.fail(at, "%s is a field, but this argument of %s must be a constant, as in `quantile(x, 0.95, \"r7\")`",
			path, b.outer)
	}
	return b.name(path, -1, at)
}

// bare describes what is wrong with a name outside an aggregate.
func (b *builder) bare(path string) string {
	if f, ok := functions.Lookup(path); ok && f.Takes == functions.Nothing {
		return fmt.Sprintf("%s is a function; call it as %s", path, f.Signature())
	} else if ok {
		return fmt.Sprintf("%s is an aggregate; call it as %s. If you mean a field of that name, use it inside an aggregate, "+
			"such as `mean(%[1]s)`", path, f.Signature())
	}
	what := "a field of a single record"
	if typeOfMetadata(path) != Any {
		what = "a property of a single record"
	}
	return fmt.Sprintf("%s is %s; use it inside an aggregate, such as `%s(%s)`", path, what, b.fitting(path), path)
}

func (b *builder) fitting(path string) string {
	if typeOfMetadata(path) == Text {
		return "count_distinct"
	}
	return "mean"
}

// path returns the canonical path of a name, and its offset. It notes a mistake if
// there is one.
func (b *builder) path(n ast.Node) (path string, at int, ok bool) {
	if path, at, ok = b.steps(n); ok && path == outer {
		b.errs.add(at, "%s is the whole record; select one of its fields, as in `%s.op`", outer, outer)
		return path, at, false
	}
	if ok && (path == header || strings.HasPrefix(path, header+".") && strings.Contains(path, "[")) {
		b.errs.add(at, `select one header by its name, as in %s.device or %[1]s["device-id"]`, header)
		return path, at, false
	}
	return path, at, ok
}

func (b *builder) steps(n ast.Node) (path string, at int, ok bool) {
	at = b.at(n.Location())
	if name, isName := n.(*ast.IdentifierNode); isName {
		ok = !strings.HasPrefix(name.Value, "$") || metadata[name.Value] != Any || name.Value == outer || name.Value == header || slices.Contains(ofSeries, name.Value)
		if !ok {
			b.errs.add(at, "unknown name %s; expected $key, $topic, $partition, $time, $header.NAME or the name of a field",
				name.Value)
		}
		return name.Value, at, ok
	}
	m, isMember := n.(*ast.MemberNode)
	if !isMember || indexedSplit(m) != nil {
		inner := b.node(n)
		b.errs.add(at, "a dot or an index can only follow the name of a field, as in a.b and wave[3]")
		return "", inner.start, false
	}
	path, start, ok := b.steps(m.Node)
	if !ok {
		return "", start, false
	}
	if _, named := m.Property.(*ast.StringNode); (metadata[path] != Any || slices.Contains(ofSeries, path)) && (path != "$key" || !named) {
		b.errs.add(start, "%s is a single value, and has no fields or elements to select here", path)
		return "", start, false
	}
	step, wrong := b.step(m, path)
	if wrong != "" {
		b.errs.add(b.at(m.Property.Location()), "%s", wrong)
		return "", start, false
	}
	return path + step, start, true
}

// identifier matches the names that need no quotes. Others have them, as in tags["host-name"].
var identifier = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// mapsOfLabels are the objects of OTLP and line protocol, whose entries people know with quotes.
var mapsOfLabels = []string{"attributes", "resource", "tags"}

// step returns the last part of a path, or what is wrong with it.
func (b *builder) step(m *ast.MemberNode, path string) (step, wrong string) {
	at := b.at(m.Property.Location())
	if b.src[at] == '*' {
		return b.allElements(path)
	}
	switch p := m.Property.(type) {
	case *ast.StringNode:
		if p.Value == "" || strings.ContainsAny(p.Value, "[]") {
			return "", "a field name cannot be empty or contain [ or ]"
		}
		if strings.ContainsRune("\"'`", rune(b.src[at])) && identifier.MatchString(p.Value) && !slices.Contains(mapsOfLabels, path) {
			return "", fmt.Sprintf("nested fields are written without quotes; use `%s.%s`", path, p.Value)
		}
		return "." + p.Value, ""
	case *ast.IntegerNode:
		return fmt.Sprintf("[%d]", p.Value), ""
	}
	return "", fmt.Sprintf("an array index must be a constant integer, 0 or greater, as in `%s[0]`", path)
}

// before returns the offset of the last occurrence of word before an offset, or -1
// if there is none.
func (b *builder) before(at int, word string) int { return strings.LastIndex(b.src[:at], word) }

// reason returns the message of regexp without its prefix.
func reason(err error) string {
	var e *syntax.Error
	if errors.As(err, &e) {
		return fmt.Sprintf("%s: `%s`", e.Code, e.Expr)
	}
	return err.Error()
}
