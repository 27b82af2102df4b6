package resultvalues

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

const withArrays = `pipelines: {p: {source: {topics: in, format: json, fields: ["*[:]"]}, window: 1m, operations: [mean],
  aggregates: {mean_of_all: max(x)}}}`

func TestDifferingPaths(t *testing.T) {
	plan := testkit.Parsed(t, withArrays)
	f := func(name, a, b, want string) {
		t.Helper()
		field := func(text string) Field { return Field{Name: name, Value: Value{Text: []byte(text)}} }
		if got := strings.Join(DifferingPaths(plan, field(a), field(b)), " "); got != want {
			t.Errorf("%s and %s differ in %q, want %q", a, b, got, want)
		}
	}
	f("mean_w_each", `[0.3,null,3]`, `[0.30000000000000004,null,4]`, "mean_w_each[2]")
	f("mean_w_each", `[null,"+Inf",0]`, `[0,"-Inf",null]`, "mean_w_each[0] mean_w_each[1] mean_w_each[2]")
	f("mean_w_each", `[1]`, `[1,null,2]`, "mean_w_each[1] mean_w_each[2]")
	f("mean_w_each", `[1]`, ``, "mean_w_each")
	f("mean_w_each", `1`, `[1]`, "mean_w_each")
	f("mean_of_all", `[1,2]`, `[1,3]`, "mean_of_all")
}

func TestFlattened(t *testing.T) {
	fields := []Field{
		{Name: "count", Value: Value{Text: []byte("2")}},
		{Name: "mean_w_each", Value: Value{Text: []byte(`[-1,null,"+Inf",0]`)}},
	}
	var got []string
	for _, f := range Flattened(testkit.Parsed(t, withArrays), fields) {
		got = append(got, f.Name+"="+f.JSON())
	}
	if text := strings.Join(got, " "); text != "count=2 mean_w_each_0=-1 mean_w_each_3=0" {
		t.Errorf("got %s", text)
	}
}
