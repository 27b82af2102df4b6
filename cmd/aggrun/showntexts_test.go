package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"html"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// This file collects the texts that users can see, for TestShownCommandsAndSettings.

// hole stands for a part of a text that is known only at run time, such as a format verb.
const hole = "§"

// shownText is a message, a help text or a template.
type shownText struct{ where, text string }

// notProduct lists the folders whose code only developers run.
var notProduct = []string{
	"pipeline/broker/embedded/testcluster", "examples", "internal/tools", "internal/specfields/fieldstest",
	"pipeline/verify",
}

// productTexts returns the texts of the whole product. Help texts and the table of findings are among the literals.
func productTexts(t *testing.T) (all []shownText) {
	root := os.DirFS("../..")
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if d.IsDir() && (d.Name()[0] == '.' || d.Name() == "testdata" || slices.Contains(notProduct, name)) {
			return fs.SkipDir
		}
		var read func(*testing.T, string, []byte) []shownText
		switch {
		case path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go"):
			read = literalTexts
		case path.Dir(name) == "dashboard/page/templates":
			read = templateTexts
		case name == "schema.cue":
			read = schemaTexts
		case name == "deploy/prometheus/rules.yaml":
			read = alertTexts
		default:
			return nil
		}
		data, err := fs.ReadFile(root, name)
		all = append(all, read(t, name, data)...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// literalTexts returns the strings of a Go file, with concatenations joined.
func literalTexts(t *testing.T, name string, source []byte) (all []shownText) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	joined := map[ast.Node]bool{}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.ImportSpec, *ast.StructType:
			return false
		case *ast.CallExpr:
			function, ok := node.Fun.(*ast.SelectorExpr)
			return !ok || function.Sel.Name != "MustCompile"
		case *ast.BasicLit, *ast.BinaryExpr:
			if joined[node] {
				return true
			}
			if text := joinOperands(node, joined); strings.Trim(text, hole) != "" {
				all = append(all, shownText{fmt.Sprintf("%s:%d", name, files.Position(node.Pos()).Line), text})
			}
		}
		return true
	})
	return all
}

var formatVerb = regexp.MustCompile(`%[-+#\d.*\[\]]*[a-zT%]`)

// joinOperands returns the text of a concatenation, and notes the nodes that it has used.
func joinOperands(node ast.Node, joined map[ast.Node]bool) string {
	joined[node] = true
	if sum, ok := node.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return joinOperands(sum.X, joined) + joinOperands(sum.Y, joined)
	}
	literal, ok := node.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return hole
	}
	text, _ := strconv.Unquote(literal.Value) // The parser has accepted it.
	return formatVerb.ReplaceAllStringFunc(text, func(verb string) string {
		switch verb[len(verb)-1] {
		case '%':
			return "%"
		case 'q':
			return `"` + hole + `"`
		case 'd':
			return "32" // This also completes int%d.
		}
		return hole
	})
}

var (
	controlAction = regexp.MustCompile(`(?s)\{\{-? *(/\*|\$\w+ :=|(if|else|end|with|range|define)\b).*?\}\}`)
	outputAction  = regexp.MustCompile(`(?s)\{\{.*?\}\}`)
	codeTag       = regexp.MustCompile(`</?code\b[^>]*>`)
	otherTag      = regexp.MustCompile(`<[^>]*>`)
)

// withoutActions returns the text of all branches of a Go template, one after the other.
func withoutActions(template string) string {
	return outputAction.ReplaceAllString(controlAction.ReplaceAllString(template, " "), hole)
}

func templateTexts(_ *testing.T, name string, source []byte) []shownText {
	text := withoutActions(string(source))
	if path.Ext(name) == ".html" {
		text = codeTag.ReplaceAllString(text, "`")
		text = html.UnescapeString(otherTag.ReplaceAllString(text, "… "))
	}
	return []shownText{{name, text}}
}

var schemaError = regexp.MustCompile(`\berror\(("(?:[^"\\]|\\.)*")\)`)

// schemaTexts returns the messages with which the schema refuses values.
func schemaTexts(_ *testing.T, name string, source []byte) (all []shownText) {
	for _, m := range schemaError.FindAllSubmatch(source, -1) {
		all = append(all, shownText{name, strings.ReplaceAll(string(m[1]), `\"`, `"`)})
	}
	return all
}

func alertTexts(t *testing.T, name string, source []byte) (all []shownText) {
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Annotations struct{ Summary, Description string }
			}
		}
	}
	if err := yaml.Unmarshal(source, &file); err != nil {
		t.Fatal(err)
	}
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			text := rule.Annotations.Summary + " " + rule.Annotations.Description
			all = append(all, shownText{name + ": " + rule.Alert, withoutActions(text)})
		}
	}
	return all
}
