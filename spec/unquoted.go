package spec

// This file explains expressions that YAML cannot read without quotes, as in
//
//	derive: {n: qty ?? quantity, status: word(value, 5)}
//
// YAML fails at the question mark without naming it, and splits the call at its comma without any error. We therefore
// scan the text for such values ourselves (yamlvalues.go), put a placeholder in the place of each, and parse it again.
// A value is reported only if that succeeds and its placeholder is where an expression belongs, so that no other mistake
// gets the hint.

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/literal"
)

const placeholderPrefix = "aggrun-unquoted-"

var (
	placeholder = regexp.MustCompile(placeholderPrefix + `(\d+)`)
	// expressionPath matches the keys that lead to an expression. The items of a list have the path of the list.
	expressionPath = regexp.MustCompile(`^/pipelines/[^/]+/(having|top/by|aggregates/[^/]+|(sources?|window/from)/(where|expect|derive/[^/]+))$`)
	// colonOfExpression matches a colon that YAML takes for the end of a key. Unless it belongs to a conditional or a
	// string, it probably is one, and a comma or a line break is missing before that key.
	colonOfExpression = regexp.MustCompile("(^|[?'\"`].*):( |$)")
	// specialAnywhere matches what else YAML does not allow in a value without quotes.
	specialAnywhere = regexp.MustCompile("^['\"`![]|^- | #")
)

// needsQuotes reports whether YAML cannot read v as one string. If YAML has accepted the file, then only a value that it
// has split into several counts.
func (v yamlValue) needsQuotes(accepted bool) bool {
	isSplit := colonOfExpression.MatchString(v.text) || v.inFlow && strings.Contains(v.text, ",")
	if isSplit || accepted {
		return isSplit
	}
	return specialAnywhere.MatchString(v.text) || v.inFlow && strings.ContainsAny(v.text, "?[]{}")
}

// reportUnquoted reports the expressions of a YAML file that need quotes, and returns whether there are any. parsed is
// what YAML has made of the file, or nil after a syntax error.
func reportUnquoted(s source, parsed *ast.File, r *report) (found bool) {
	values := slices.DeleteFunc(scanYAMLValues(string(s.data)), func(v yamlValue) bool { return !v.needsQuotes(parsed != nil) })
	if len(values) == 0 {
		return false
	}
	f, err := extractYAML(s.name, withPlaceholders(s.data, values))
	if err != nil {
		return false
	}
	read := map[string][]string{} // the strings of parsed, by path
	if parsed != nil {
		eachString(parsed, "", func(path, text string) { read[path] = append(read[path], text) })
	}
	eachString(f, "", func(path, text string) {
		m := placeholder.FindStringSubmatch(text)
		if m == nil || !expressionPath.MatchString(path) {
			return
		}
		i, err := strconv.Atoi(m[1])
		if err != nil || i >= len(values) { // The user has written something that looks like a placeholder.
			return
		}
		if strings.Contains(strings.Join(read[path], "\n"), values[i].text) { // YAML has read it whole, so the scan was wrong.
			return
		}
		isOneLine := text == m[0]
		r.add(offset(s, values[i].at), "", "invalid YAML: this expression has characters with a special meaning in YAML. %s",
			quotingHint(values[i].text, isOneLine))
		found = true
	})
	return found
}

// singleQuotesHint is for an expression whose text is not known exactly.
const singleQuotesHint = "Put the whole expression in single quotes, and double each single quote inside it"

func quotingHint(text string, isOneLine bool) string {
	// The outer quotes of "s == "a"" are meant for YAML, but those of "a" == "b" are part of the expression.
	mayHaveOuterQuotes := strings.ContainsAny(text[:1], `"'`) && strings.HasSuffix(text, text[:1])
	if !isOneLine || mayHaveOuterQuotes {
		return singleQuotesHint
	}
	return "Put it in quotes: '" + strings.ReplaceAll(text, "'", "''") + "'"
}

// withPlaceholders returns a copy of data in which each of the values is replaced by a word that has its index.
func withPlaceholders(data []byte, values []yamlValue) (replaced []byte) {
	copied := 0
	for i, v := range values {
		replaced = fmt.Appendf(replaced, "%s%s%d", data[copied:v.at], placeholderPrefix, i)
		copied = v.at + len(v.text)
	}
	return append(replaced, data[copied:]...)
}

// eachString calls visit with each string below n, and with the keys that lead to it, each after a slash.
func eachString(n ast.Node, path string, visit func(path, text string)) {
	ast.Walk(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			key, _, _ := ast.LabelName(n.Label)
			eachString(n.Value, path+"/"+key, visit)
			return false
		case *ast.BasicLit:
			if text, err := literal.Unquote(n.Value); err == nil {
				visit(path, text)
			}
		}
		return true
	}, nil)
}
