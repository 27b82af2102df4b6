package main

import (
	"go/ast"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	variable = "AGGRUN_TEST_LONG"
	size     = "(size)" // stands for testsize and the variable, among the names that a declaration mentions
)

// forTestMain are the names of testsize that do not change what a test does. A Suite leaves out the tests that
// it names, and those are found by their names.
var forTestMain = []string{"Waiting", "Suite", "Allocating"}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// sizedTests returns the tests in the files of a package that depend on their size, and the number of all tests.
func sizedTests(files []*ast.File) (sized []string, all int) {
	users, tests := map[string][]string{}, []string{} // users has the declarations that mention a name
	for _, file := range files {
		declarations(file, func(name string, body ast.Node) {
			mentions(body, func(used string) { users[used] = append(users[used], name) })
			if f, ok := body.(*ast.FuncDecl); ok && f.Recv == nil && testName.MatchString(name) && name != "TestMain" {
				tests = append(tests, name)
			}
		})
	}
	reached := map[string]bool{}
	var reach func(string)
	reach = func(name string) {
		if !reached[name] {
			reached[name] = true
			for _, user := range users[name] {
				reach(user)
			}
		}
	}
	reach(size)
	all = len(tests)
	if reached["TestMain"] || reached["init"] { // they run before each test
		return tests, all
	}
	return slices.DeleteFunc(tests, func(name string) bool { return !reached[name] && users[strconv.Quote(name)] == nil }), all
}

// declarations calls visit for each function and variable of a file. An exported method also counts as a part of its
// type, since other packages may call it through an interface.
func declarations(file *ast.File, visit func(name string, body ast.Node)) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv == nil {
				visit(n.Name.Name, n)
				break
			}
			visit("."+n.Name.Name, n)
			if n.Name.IsExported() {
				mentions(n.Recv.List[0].Type, func(receiver string) { visit(receiver, n) })
			}
		case *ast.ValueSpec:
			for _, name := range n.Names {
				visit(name.Name, n)
			}
		default:
			return true
		}
		return false
	})
}

// mentions calls visit for each name and literal in a piece of code. The name of a method begins with a dot.
func mentions(code ast.Node, visit func(name string)) {
	ast.Inspect(code, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if from, ok := n.X.(*ast.Ident); ok && from.Name == "testsize" && !slices.Contains(forTestMain, n.Sel.Name) {
				visit(size)
			}
			visit("." + n.Sel.Name)
			if n.Sel.IsExported() { // it may be a function of export_test.go
				visit(n.Sel.Name)
			}
			mentions(n.X, visit)
			return false
		case *ast.BasicLit:
			if strings.Contains(n.Value, variable) {
				visit(size)
			}
			visit(n.Value)
		case *ast.Ident:
			visit(n.Name)
		}
		return true
	})
}
