package scan

// This file reads a whole record, for those who want to know what it has. It is slow.

// Node is a value with what is in it.
type Node struct {
	Kind    Kind
	Text    []byte   // of Text, without escapes
	Keys    []string // of an object, each once; nil for an array
	Members []*Node  // of an object or an array
	Length  int      // of an array, including the elements that are left out of Members
}

// The limits of a tree. What is beyond them is left out.
const (
	maxElements = 1000   // of an array
	maxNodes    = 20_000 // after so many, an array keeps only its first element
)

// Tree reads a JSON value. It returns nil if the syntax is wrong.
func Tree(record []byte) *Node {
	t := tree{Scanner: Scanner{b: record, values: make([]Value, 1)}}
	if n := t.node(0); t.err == nil {
		return n
	}
	return nil
}

type tree struct {
	Scanner
	nodes int
	leaf  want // stores at index 0
}

func (t *tree) node(depth int) *Node {
	t.nodes++
	switch c := t.next(); {
	case c == '{' && depth < maxDepth:
		return t.members(depth + 1)
	case c == '[' && depth < maxDepth:
		return t.elements(depth + 1)
	case c == '"':
		return &Node{Kind: Text, Text: t.unescaped()}
	case c-'0' < 10 || c == '-':
		if _, wrong := grammar(t.b, t.at); wrong == "" {
			t.number(nothing) // one that no double holds is an error only where it is read
			return &Node{Kind: Number}
		}
	}
	t.value(&t.leaf, depth)
	return &Node{Kind: t.values[0].Kind}
}

func (s *Scanner) unescaped() []byte {
	start, end, escaped := s.text()
	if escaped {
		return Unescape(nil, s.b[start:end])
	}
	return s.b[start:end]
}

func (t *tree) members(depth int) *Node {
	n, at := &Node{Kind: Nest, Keys: []string{}}, map[string]int{}
	for t.at++; t.err == nil && !t.take('}'); {
		if len(n.Keys) > 0 && !t.take(',') || t.next() != '"' {
			t.fail("a key in quotes")
			break
		}
		key := string(t.unescaped())
		if !t.take(':') {
			t.fail("a colon")
		}
		if i, again := at[key]; again {
			n.Members[i] = t.node(depth)
			continue
		}
		at[key] = len(n.Keys)
		n.Keys, n.Members = append(n.Keys, key), append(n.Members, t.node(depth))
	}
	return n
}

func (t *tree) elements(depth int) *Node {
	n := &Node{Kind: Nest}
	for t.at++; t.err == nil && !t.take(']'); n.Length++ {
		switch kept := len(n.Members); {
		case kept > 0 && !t.take(','):
			t.fail("a comma or ]")
		case kept == 0 || kept < maxElements && t.nodes < maxNodes:
			n.Members = append(n.Members, t.node(depth))
		default:
			t.value(nothing, depth)
		}
	}
	return n
}
