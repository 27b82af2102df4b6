package tablefile

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/aggrun/aggrun/internal/files/textfile"
)

// This file reads YAML by writing it as JSON with each value on the same line, so that both formats have the same shapes
// and the same messages. Every single value becomes a string, so the id 007 and the country NO stay as they are written.

// The limits of YAML. Its parser needs many times the size of a file, and aliases can repeat a value without end.
const (
	maxYAMLBytes  = 16 << 20
	maxYAMLValues = 10_000_000
	maxYAMLDepth  = 100
)

func isYAML(path string) bool {
	return slices.Contains([]string{".yaml", ".yml"}, strings.ToLower(filepath.Ext(path)))
}

func parseYAML(in io.Reader, path string, o Options) (*Reading, error) {
	text, err := io.ReadAll(io.LimitReader(in, maxYAMLBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxYAMLBytes {
		return nil, fmt.Errorf("the file is larger than %d MiB, which is the limit for YAML. Save it as JSON or CSV", maxYAMLBytes>>20)
	}
	if bad := textfile.Check(text, 1); bad != nil {
		return nil, bad
	}
	root, err := rootOf(text)
	if err != nil {
		return nil, err
	}
	if root.Kind == yaml.ScalarNode { // To YAML, a table in CSV is one long string.
		return parseCSV(bufio.NewReaderSize(bytes.NewReader(text), len(text)), path, o.Needed)
	}
	w := jsonWriter{line: 1}
	if err := w.write(root, 0); err != nil {
		return nil, err
	}
	if root.Kind == yaml.MappingNode {
		return parseObject(w.text, path, o)
	}
	return forAll(tableOfRows(member{value: bytes.TrimSpace(w.text), line: max(root.Line, 1)}.members(), path))
}

// rootOf returns the only document of a text, or else a list of its documents.
func rootOf(text []byte) (*yaml.Node, error) {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		err := decoder.Decode(&document)
		switch {
		case errors.Is(err, io.EOF) && len(list.Content) == 1:
			return list.Content[0], nil
		case errors.Is(err, io.EOF):
			list.Line = 1
			return list, nil
		case err != nil:
			return nil, fmt.Errorf("the file is not valid YAML: %w", err)
		case document.Content[0].ShortTag() != "!!null":
			list.Content = append(list.Content, document.Content[0])
		}
	}
}

type jsonWriter struct {
	text   []byte
	line   int // on which text ends
	values int // that have been visited
}

// visit fails if aliases have made the document too large.
func (w *jsonWriter) visit(n *yaml.Node, depth int) error {
	w.values++
	if depth > maxYAMLDepth || w.values > maxYAMLValues || len(w.text) > maxBytes {
		return LineError{n.Line, errors.New("the value is nested too deeply, or its aliases make it too large")}
	}
	return nil
}

func (w *jsonWriter) moveTo(line int) {
	for ; w.line < line; w.line++ {
		w.text = append(w.text, '\n')
	}
}

func (w *jsonWriter) writeString(text string) {
	quoted, _ := json.Marshal(text) // every string can be encoded
	w.text = append(w.text, quoted...)
}

func (w *jsonWriter) write(n *yaml.Node, depth int) error {
	if err := w.visit(n, depth); err != nil {
		return err
	}
	w.moveTo(n.Line)
	switch {
	case n.Kind == yaml.AliasNode:
		return w.write(n.Alias, depth+1)
	case n.Kind == yaml.MappingNode:
		return w.writeMapping(n, depth)
	case n.Kind == yaml.SequenceNode:
		return w.writeSequence(n, depth)
	case n.ShortTag() == "!!null":
		w.text = append(w.text, "null"...)
	default:
		w.writeString(n.Value)
	}
	return nil
}

func (w *jsonWriter) writeSequence(n *yaml.Node, depth int) error {
	w.text = append(w.text, '[')
	for i, item := range n.Content {
		if i > 0 {
			w.text = append(w.text, ',')
		}
		if err := w.write(item, depth+1); err != nil {
			return err
		}
	}
	w.text = append(w.text, ']')
	return nil
}

func (w *jsonWriter) writeMapping(n *yaml.Node, depth int) error {
	pairs, err := w.pairsOf(n, depth)
	if err != nil {
		return err
	}
	w.text = append(w.text, '{')
	for i, p := range pairs {
		if i > 0 {
			w.text = append(w.text, ',')
		}
		w.writeString(p.name)
		w.text = append(w.text, ':')
		if err := w.write(p.value, depth+1); err != nil {
			return err
		}
	}
	w.text = append(w.text, '}')
	return nil
}

type pair struct {
	name  string
	value *yaml.Node
}

// pairsOf returns the entries of a mapping, followed by those that it takes from other mappings with << and lacks itself.
func (w *jsonWriter) pairsOf(n *yaml.Node, depth int) (pairs []pair, _ error) {
	var merged []*yaml.Node
	has := map[string]bool{}
	for both := range slices.Chunk(n.Content, 2) {
		key, value := resolved(both[0]), both[1]
		if err := w.visit(key, depth); err != nil {
			return nil, err
		}
		switch {
		case key.Kind != yaml.ScalarNode:
			return nil, LineError{key.Line, errors.New("the name of an entry must be a single value")}
		case key.ShortTag() != "!!merge":
			pairs = append(pairs, pair{key.Value, value})
			has[key.Value] = true
		case value.Kind == yaml.SequenceNode:
			merged = append(merged, value.Content...)
		default:
			merged = append(merged, value)
		}
	}
	for _, other := range merged {
		if resolved(other).Kind != yaml.MappingNode {
			return nil, LineError{other.Line, errors.New("<< must be followed by a mapping, or by a list of mappings")}
		}
		inherited, err := w.pairsOf(resolved(other), depth+1)
		if err != nil {
			return nil, err
		}
		for _, p := range inherited {
			if !has[p.name] {
				pairs = append(pairs, p)
				has[p.name] = true
			}
		}
	}
	return pairs, nil
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}
