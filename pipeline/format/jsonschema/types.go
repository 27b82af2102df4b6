package jsonschema

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file maps a JSON Schema to types. Alternatives are merged: an object has the properties of all
// of them.

// Parse parses a schema of a registry.
func Parse(text string, references []format.Reference) (*format.Schema, error) {
	t := typer{documents: map[string]any{}, done: map[string]*format.Type{}}
	var texts []string
	for _, r := range append(slices.Clone(references), format.Reference{Text: text}) {
		var document any
		if err := json.Unmarshal([]byte(r.Text), &document); err != nil {
			return nil, fmt.Errorf("%s is not JSON: %w", cmp.Or(r.Name, "the schema"), err)
		}
		t.documents[r.Name], texts = document, append(texts, r.Text)
	}
	root := t.typeOf([]node{{value: t.documents[""]}})
	if t.err != nil {
		return nil, t.err
	}
	return format.NewSchema(root, encoding{}, text, texts[:len(references)]), nil
}

// node is a schema in a document.
type node struct {
	document, pointer string
	value             any
}

func (n node) get(key string) node {
	n.pointer += "/" + key
	if list, ok := n.value.([]any); ok {
		n.value = nil
		if i, err := strconv.Atoi(key); err == nil && 0 <= i && i < len(list) {
			n.value = list[i]
		}
		return n
	}
	members, _ := n.value.(map[string]any)
	n.value = members[key]
	return n
}

type typer struct {
	documents map[string]any          // by the names of references; "" is the schema itself
	done      map[string]*format.Type // by the places of their nodes, so a recursive schema is a cycle
	visits    int
	err       error
}

// maxVisits limits the work for one schema: merged alternatives can have exponentially many types.
const maxVisits = 10 * format.MaxFields

// flatten adds n, what it refers to and its alternatives, by their places.
func (t *typer) flatten(into map[string]node, n node) {
	place := n.document + "#" + n.pointer
	if t.visits++; t.visits > maxVisits {
		t.err = fmt.Errorf("the schema has more than %d parts", maxVisits)
	}
	if _, met := into[place]; met || n.value == nil || t.err != nil {
		return
	}
	into[place] = n
	if ref, ok := n.get("$ref").value.(string); ok {
		t.flatten(into, t.resolve(n.document, ref))
	}
	for _, keyword := range []string{"allOf", "anyOf", "oneOf"} {
		list, _ := n.get(keyword).value.([]any)
		for i := range list {
			t.flatten(into, n.get(keyword).get(strconv.Itoa(i)))
		}
	}
}

// kinds are those of JSON Schema's types. Of several, the first counts.
var kinds = []struct {
	name, keyword string // a schema with the keyword is of that type
	kind          format.Kind
}{
	{"object", "properties", format.KindRecord}, {"array", "items", format.KindArray}, {"number", "", format.KindDouble},
	{"integer", "", format.KindLong}, {"boolean", "", format.KindBoolean}, {"string", "", format.KindString},
}

func kindOf(nodes []node) format.Kind {
	for _, k := range kinds {
		for _, n := range nodes {
			names, _ := n.get("type").value.([]any)
			if n.get("type").value == any(k.name) || slices.Contains(names, any(k.name)) || k.keyword != "" && n.get(k.keyword).value != nil {
				return k.kind
			}
		}
	}
	return format.KindString
}

func (t *typer) typeOf(nodes []node) *format.Type {
	all := map[string]node{}
	for _, n := range nodes {
		t.flatten(all, n)
	}
	places := slices.Sorted(maps.Keys(all))
	key := strings.Join(places, " ")
	if done := t.done[key]; done != nil {
		return done
	}
	nodes = nil
	for _, place := range places {
		nodes = append(nodes, all[place])
	}
	of := &format.Type{Kind: kindOf(nodes), Unchecked: true}
	switch t.done[key] = of; of.Kind {
	case format.KindArray:
		of.Item = t.typeOf(below(nodes, "items"))
	case format.KindRecord:
		t.object(of, nodes)
	}
	return of
}

// object fills in a record or, if the schema names no properties, a map.
func (t *typer) object(of *format.Type, nodes []node) {
	properties, names := below(nodes, "properties"), map[string]any{}
	for _, n := range properties {
		members, _ := n.value.(map[string]any)
		maps.Copy(names, members)
	}
	if len(names) == 0 {
		of.Kind, of.Item = format.KindMap, t.typeOf(below(nodes, "additionalProperties"))
		return
	}
	of.Name = nodes[0].document + "#" + nodes[0].pointer
	for _, name := range slices.Sorted(maps.Keys(names)) {
		schemas := below(properties, name)
		doc, _ := below(schemas, "description")[0].value.(string)
		of.Fields = append(of.Fields, format.Member{Name: name, Doc: doc, Type: t.typeOf(schemas)})
	}
}

func below(nodes []node, key string) (found []node) {
	for _, n := range nodes {
		found = append(found, n.get(key))
	}
	return found
}
