package jsonschema

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
)

// This file finds what a $ref leads to. Nothing is downloaded.

func (t *typer) resolve(from, ref string) node {
	name, pointer, _ := strings.Cut(ref, "#")
	root := t.document(from, name)
	n := root.at(pointer)
	if decoded, err := url.PathUnescape(pointer); err == nil && n.value == nil { // not all writers encode a percent sign
		n = root.at(decoded)
	}
	if n.value == nil {
		t.err = fmt.Errorf("the schema refers to %q, which is neither a path in it nor one of its references", ref)
	}
	return n
}

// document finds a document by the name of its reference or by its $id. A relative name is compared
// with their last parts.
func (t *typer) document(from, name string) node {
	if name = cmp.Or(name, from); t.documents[name] != nil {
		return node{document: name, value: t.documents[name]}
	}
	last := path.Base(name)
	for _, matches := range []func(reference, id string) bool{
		func(_, id string) bool { return id == name },
		func(reference, _ string) bool { return path.Base(reference) == last },
		func(_, id string) bool { return path.Base(id) == last },
	} {
		for _, reference := range slices.Sorted(maps.Keys(t.documents)) {
			if n := (node{document: reference, value: t.documents[reference]}); matches(reference, n.id()) {
				return n
			}
		}
	}
	return node{}
}

// id returns the $id of a schema, which draft 4 calls id.
func (n node) id() string {
	id, _ := n.get("$id").value.(string)
	old, _ := n.get("id").value.(string)
	return strings.TrimSuffix(cmp.Or(id, old), "#")
}

var unescape = strings.NewReplacer("~1", "/", "~0", "~")

// at follows a JSON pointer.
func (n node) at(pointer string) node {
	keys := strings.Split(pointer, "/")
	if keys[0] != "" {
		return node{}
	}
	for _, key := range keys[1:] {
		n = n.get(unescape.Replace(key))
	}
	return n
}
