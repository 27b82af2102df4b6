package spec

// This file reads the entries of tests as plain data. They can be many, and hold any values, so
// they are not compared with the schema value by value: aggrun vet and aggrun test check them with
// the code that also reads files of records.

import (
	"encoding/json"
	"slices"
	"strconv"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
)

const testsField = "tests"

// Data is a value from the tests section of a spec, as JSON and with its position. This package does not interpret
// tests. Package command/spectest checks and runs them.
type Data struct {
	// Name is the value's key if it is an entry of a mapping, and otherwise empty.
	Name string
	// Pos is where the value was written. For an entry of a mapping, it is the position of the key.
	Pos Position
	// JSON is the complete value as compact JSON.
	JSON json.RawMessage
	// Parts has the entries of a mapping or the items of a list. They go down to the fields of a test's records and
	// results, whose values have no Parts even if they are mappings or lists.
	Parts []Data
}

// dropTests removes the tests from files that cannot refer to them, so they cost no time.
func dropTests(files []file) {
	for _, f := range files {
		if f.plain {
			f.ast.Decls = slices.DeleteFunc(f.ast.Decls, func(d ast.Decl) bool {
				field, ok := d.(*ast.Field)
				return ok && name(field) == testsField
			})
		}
	}
}

func testsOf(all cue.Value, r *report) []Data {
	tests := lookup(all, testsField)
	if !tests.Exists() {
		return nil
	}
	const depth = 4 // tests, a test, its records or results, one of these
	d := dataOf(testsField, tests, testsField, depth, r)
	if d.JSON[0] != '{' && string(d.JSON) != "null" {
		r.add(d.Pos, testsField, "found %s, but expected a mapping of names to tests", found(tests))
		return nil
	}
	return d.Parts
}

// dataOf converts v to Data. Mappings and lists are split into their Parts, down to depth levels below v.
func dataOf(name string, v cue.Value, path string, depth int, r *report) Data {
	v, _ = v.Default()
	key, value := places(v)
	d := Data{Name: name, Pos: position(key)}
	switch kind := v.Kind(); {
	case kind == cue.StructKind && depth > 0:
		for name, part := range entries(v) {
			d.Parts = append(d.Parts, dataOf(name, part, path+"."+name, depth-1, r))
		}
		d.JSON = joined('{', d.Parts, '}')
	case kind == cue.ListKind && depth > 0:
		for part := range itemsOf(v) {
			d.Parts = append(d.Parts, dataOf("", part, path+"["+strconv.Itoa(len(d.Parts))+"]", depth-1, r))
		}
		d.JSON = joined('[', d.Parts, ']')
	default:
		var err error
		if d.JSON, err = v.MarshalJSON(); err != nil {
			before := len(r.errs)
			if flat(v, path, r); len(r.errs) == before { // flat says which part has no value
				explain(err, position(value), r)
			}
			d.JSON = []byte("null")
		}
	}
	return d
}

func joined(begin byte, parts []Data, end byte) []byte {
	text := []byte{begin}
	for i, p := range parts {
		if i > 0 {
			text = append(text, ',')
		}
		if begin == '{' {
			name, _ := json.Marshal(p.Name) // a string
			text = append(append(text, name...), ':')
		}
		text = append(text, p.JSON...)
	}
	return append(text, end)
}
