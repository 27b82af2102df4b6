package jsonschema

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/format"
)

// otherDocument finds the names of the documents that a schema refers to.
var otherDocument = regexp.MustCompile(`"\$ref"\s*:\s*"([^"#]+)`)

// Writers makes the writer of a schema. Like the decoder, it does not validate.
func Writers(w format.Writing) ([]format.Writer, error) {
	all := []format.Reference{{Text: string(w.Schema)}}
	for i := 0; i < len(all); i++ {
		for _, found := range otherDocument.FindAllStringSubmatch(all[i].Text, -1) {
			if slices.ContainsFunc(all, func(r format.Reference) bool { return r.Name == found[1] }) {
				continue
			}
			text, err := w.Import(found[1])
			if err != nil {
				return nil, fmt.Errorf("$ref %q: %w", found[1], err)
			}
			all = append(all, format.Reference{Name: found[1], Text: text})
		}
	}
	schema, err := Parse(all[0].Text, all[1:])
	return []format.Writer{{Schema: schema, References: all[1:], Append: format.AppendVerbatim}}, err
}
