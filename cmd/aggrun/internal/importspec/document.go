package importspec

// This file reads YAML with positions, and collects what is wrong with its shape.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// Limits of a file, far above those in use. Aliases can make a small file stand for very many values.
const (
	maxFile   = 2 << 20
	maxValues = 200_000
)

// document is a file that is being converted.
type document struct {
	*conversion
	name   string
	errs   spec.Errors
	values int
}

// value is a place in a document. node is nil if nothing is there; at is then the mapping that lacks it.
type value struct {
	doc      *document
	path     string
	node, at *yaml.Node
}

// parse returns the only document with content.
func (d *document) parse(r io.Reader) (value, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxFile+1))
	if err != nil {
		return value{}, err
	}
	if len(data) > maxFile {
		return value{}, fmt.Errorf("%s is larger than %d MiB: split it into several files", d.name, maxFile>>20)
	}
	data = textfile.Decode(data)
	if bad := textfile.Check(data, 1); bad != nil {
		return value{}, fmt.Errorf("%s:%d: %w", d.name, bad.Line, bad)
	}
	top := value{doc: d, at: &yaml.Node{}}
	for documents := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var n yaml.Node
		if err := documents.Decode(&n); errors.Is(err, io.EOF) {
			return top, nil
		} else if err != nil {
			return top, fmt.Errorf("%s is not valid YAML: %s%s", d.name, yamlProblem(err), yamlAdvice(data))
		}
		if next := top.child("", n.Content[0]); next.node != nil {
			if top.node != nil {
				next.fail("a second YAML document begins here, but the file must contain only one")
				return top, d.errs
			}
			top = next
		}
	}
}

func yamlProblem(err error) string {
	text := strings.TrimPrefix(strings.TrimPrefix(err.Error(), "yaml: "), "unmarshal errors:")
	return words.Escaped(strings.Join(strings.Fields(text), " "))
}

// yamlAdvice names the causes that the parser's messages do not.
func yamlAdvice(data []byte) string {
	switch {
	case bytes.Contains(data, []byte("\n\t")):
		return "; indent it with spaces instead of tabs"
	case bytes.Contains(data, []byte("\u00a0")):
		return "; replace its non-breaking spaces with ordinary ones"
	}
	return ""
}

func (v value) child(path string, n *yaml.Node) value {
	c := value{doc: v.doc, path: path, at: n}
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if v.doc.values++; v.doc.values == maxValues {
		v.fail("with its aliases, the file has more than %d values: split it into several files", maxValues)
	}
	if n.ShortTag() != "!!null" && v.doc.values < maxValues {
		c.node = n
	}
	return c
}

func (v value) position() spec.Position {
	return spec.Position{File: v.doc.name, Line: v.at.Line, Column: v.at.Column}
}

func (v value) fail(format string, args ...any) {
	if v.doc.values <= maxValues {
		v.doc.errs = append(v.doc.errs, spec.Error{Pos: v.position(), Path: words.Escaped(v.path), Msg: words.Escaped(fmt.Sprintf(format, args...))})
	}
}

func (v value) note(format string, args ...any) {
	v.doc.note("%s: %s", v.position(), fmt.Sprintf(format, args...))
}

var kinds = map[yaml.Kind]string{yaml.ScalarNode: "a single value", yaml.SequenceNode: "a list", yaml.MappingNode: "a mapping"}

// is reports whether v is of a kind, and otherwise says so.
func (v value) is(kind yaml.Kind) bool {
	switch {
	case v.node == nil:
		v.fail("is missing; expected %s", kinds[kind])
	case v.node.Kind != kind:
		v.fail("found %s, expected %s", kinds[v.node.Kind], kinds[kind])
	default:
		return true
	}
	return false
}

// entries returns the values of a mapping by key, with those that it merges. It is nil after an error.
func (v value) entries() map[string]value {
	var nodes map[string]yaml.Node
	if !v.is(yaml.MappingNode) {
		return nil
	}
	if err := v.node.Decode(&nodes); err != nil {
		v.fail("%s", yamlProblem(err))
		return nil
	}
	all := map[string]value{}
	for key, n := range nodes {
		all[key] = v.child(v.below(key), &n)
	}
	return all
}

func (v value) below(key string) string { return strings.TrimPrefix(v.path+"."+key, ".") }

// settings is entries for a mapping with known keys, all of which are in the result. It notes other keys.
func (v value) settings(known ...string) map[string]value {
	all := v.entries()
	if all == nil {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if !slices.Contains(known, key) && all[key].at.Anchor == "" {
			all[key].note("%s is left out, since kafka-aggregator ignores it%s", key, planner.DidYouMean(key, known))
		}
	}
	for _, key := range known {
		if _, ok := all[key]; !ok {
			all[key] = value{doc: v.doc, path: v.below(key), at: v.at}
		}
	}
	return all
}

// items returns the values of a list that is not empty.
func (v value) items() (all []value) {
	if !v.is(yaml.SequenceNode) {
		return nil
	}
	if len(v.node.Content) == 0 {
		v.fail("is empty; expected at least one item")
	}
	for i, n := range v.node.Content {
		if v.doc.values < maxValues {
			all = append(all, v.child(fmt.Sprintf("%s[%d]", v.path, i), n))
		}
	}
	return all
}

// parsed returns a single value as parse reads it.
func parsed[T any](v value, parse func(string) (T, error)) (result T) {
	if !v.is(yaml.ScalarNode) {
		return result
	}
	result, err := parse(v.node.Value)
	if err != nil {
		v.fail("%v", err)
	}
	return result
}

// parsedList returns a list of strings that parse accepts, each once.
func parsedList(v value, parse func(string) (string, error)) (all []string) {
	for _, item := range v.items() {
		all = append(all, parsed(item, parse))
	}
	return distinct(all)
}
