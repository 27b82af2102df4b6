package main

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// released is a module whose public packages reach internal types in several ways. It has its own iter, because
// that of the standard library would take seconds to load.
const released = `
-- go.mod --
module example.com/m

go 1.26

require example.com/iter v1.0.0

replace example.com/iter => ./iter
-- iter/go.mod --
module example.com/iter

go 1.26
-- iter/iter.go --
package iter

type Seq[T any] func(yield func(T) bool)
-- spec/spec.go --
package spec

const Limit = 10

var Default Top

type Top struct{ N int }

func (Top) Valid() bool { return true }

type Reader interface{ Read() }

type Names []string

func Abs[T int | float64](T) {}

func Load() {}
-- empty/empty.go --
package empty
-- pipeline/pipeline.go --
package pipeline

import "example.com/m/internal/core"

type Plan = core.Plan
-- kafka/kafka.go --
package kafka

import (
	"example.com/iter"
	"example.com/m/internal/core"
)

func Run(*core.Plan) core.Report { return core.Report{} }

func Rows() iter.Seq[core.Row] { return nil }
-- internal/core/core.go --
package core

type Plan struct{ Name string }

func (*Plan) Close() {}

type Twin struct{ Plan }

type Report struct{ Findings []Finding }

type Finding struct{ Code string }

type Row struct{ Offset int }

type Unreachable struct{ Secret int }
`

// writeModule writes the released module into a new folder, with pairs of old and new text replaced.
func writeModule(t *testing.T, edits ...string) string {
	t.Helper()
	text := strings.NewReplacer(edits...).Replace(released)
	if len(edits) > 0 && text == released {
		t.Fatalf("%q changes nothing", edits)
	}
	files, err := txtar.FS(txtar.Parse([]byte(text)))
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	if err := os.CopyFS(folder, files); err != nil {
		t.Fatal(err)
	}
	return folder
}

func TestPlantedChanges(t *testing.T) {
	before, err := loadAPI(writeModule(t))
	if err != nil {
		t.Fatal(err)
	}
	f := func(want string, edits ...string) {
		t.Helper()
		after, err := loadAPI(writeModule(t, edits...))
		if err != nil {
			t.Fatal(err)
		}
		broken, _ := compare(before, after)
		got := strings.Join(broken, "\n")
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%q: got %q, want %q", edits, got, want)
		}
	}
	f("", "internal/core", "internal/deep/engine", "core", "engine")
	f("", "Report", "Summary")
	f("", "int | float64", "~int | float64 | string")
	f("", "Secret int", "", "Name string", "Name, Added string")

	f("package empty: removed", "-- empty/", "-- internal/empty/")
	f("spec.Load: removed", "func Load() {}", "")
	f("spec.Limit: value changed", "Limit = 10", "Limit = 11")
	f("spec.Default: changed", "Default Top", "Default *Top")
	f("spec.Top: old is comparable, new is not", "N int", "N int; By []string")
	f("core.Plan: old is comparable, new is not", "Name string", "Name string; hidden []int")
	f("core.Plan.Name: removed", "Name string", "", "internal/core", "internal/deep/core")
	f("core.Plan).Close: removed", "func (*Plan) Close() {}", "")
	f("core.Finding.Code: removed", "Code string", "")
	f("core.Row.Offset: removed", "Offset int", "")
	f("kafka.Run: changed", "Run(*core.Plan)", "Run(*core.Twin)")
	f("spec.Limit: removed", "const Limit = 10", "")
	f("spec.Limit: changed", "Limit = 10", "Limit int8 = 10")
	f("spec.Default: removed", "var Default Top", "")
	f("pipeline.Plan: removed", "type Plan =", "type plan =")
	f("spec.Names: removed", "type Names []string", "")
	f("spec.Names: changed", "Names []string", "Names []int")
	f("spec.Top.N: removed", "N int", "")
	f("spec.Top.N: changed", "N int", "N int64")
	f("spec.Top.N: removed", "N int }", "inner }; type inner struct{ N int }") // A literal cannot set a promoted field.
	f("spec.Top.Valid: removed", "(Top) Valid", "(*Top) Valid")
	f("spec.Top.Valid: changed", "Valid()", "Valid(...int)")
	f("spec.Reader.Read: removed", "Read()", "")
	f("spec.Reader.Close: added", "Read()", "Read(); Close()")
	f("spec.Abs: changed", "int | float64", "int | string")
	f("spec.Load: changed", "Load()", "Load[T any]()")
}

func TestBrokenModuleIsAnError(t *testing.T) {
	if _, err := loadAPI(writeModule(t, "N int", "N unknown")); err == nil {
		t.Error("got no error for a module that does not compile")
	}
}
