package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"
)

func TestSizedTests(t *testing.T) {
	f := func(code, want string) {
		t.Helper()
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func TestOther() {}; "+code, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := sizedTests([]*ast.File{file}); strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q", code, got, want)
		}
	}
	f(`func TestA() { testsize.Long() }; func FuzzB() { testsize.Rounds(1, 2) }`, "TestA FuzzB")
	f(`func TestA() { a() }; func a() { b(); a() }; func b() { testsize.Long() }`, "TestA")
	f(`var n = testsize.Rounds(1, 2); func TestA() { _ = n }`, "TestA")
	f(`func (w *world) play() { testsize.Long() }; func TestA() { newWorld().play() }; func TestB() { _ = world{} }`, "TestA")
	f(`func (w *world) Read() { testsize.Long() }; func TestA() { io.ReadAll(&world{}) }`, "TestA")
	f(`func TestA() { os.Getenv("`+variable+`") }`, "TestA")
	f(`func play() { testsize.Long() }; func Played() { play() }; func TestA() { w.play() }; func TestB() { p.Played() }`, "TestB")
	f(`var long = []string{"TestA"}; func TestMain() { testsize.Suite{LongOnly: long}.Run() }; func TestA() {}`, "TestA")
	f(`func TestMain() { testsize.Waiting() }`, "")
	f(`func TestMain() { testsize.Long() }`, "TestOther")
	f(`func init() { testsize.Long() }`, "TestOther")
}

func TestEachTestIsInOnePart(t *testing.T) {
	for part, want := range map[string]string{"1/1": "a b c d", "1/3": "a d", "2/3": "b", "3/3": "c"} {
		if got, err := partOf(strings.Fields("a b c d"), part); err != nil || strings.Join(got, " ") != want {
			t.Errorf("part %q has %q with the error %v, want %q", part, got, err, want)
		}
	}
	if _, err := partOf(nil, "4/3"); err == nil {
		t.Error("the part 4/3 is accepted")
	}
}
