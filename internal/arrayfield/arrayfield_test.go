package arrayfield

import (
	"encoding/json"
	"fmt"
	"testing"
)

func TestElements(t *testing.T) {
	for text, want := range map[string]string{
		`[1.5, null,"+Inf","-Inf",-2e3]`: "[1.5 NaN +Inf -Inf -2000] true", `[ ]`: "[] true",
		`["1"]`: "[] false", `[[1,2]]`: "[] false", `[1,true]`: "[] false", `{"a":[1]}`: "[] false", `1`: "[] false", ``: "[] false",
	} {
		if got := fmt.Sprint(Elements([]byte(text))); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestCutItem(t *testing.T) {
	for item, want := range map[string]string{"w[:]": "w [:]", "*[*]": "* [*]", "w[0:4]": "w[0:4] ", "w[*].a": "w[*].a "} {
		if array, ending := CutItem(item); array+" "+ending != want {
			t.Errorf("%s: got %q and %q, want %q", item, array, ending, want)
		}
	}
	if items := []string{"x", "w[*]"}; Selects(items, Each) || !Selects(items, Each, All) {
		t.Errorf("%q should select an array with [*], and none with [:]", items)
	}
}

func TestCutPosition(t *testing.T) {
	for name, want := range map[string]bool{"w_each_3": true, "w_each_65535": true, "w_each_65536": false, "w_each": false, "_3": false} {
		if array, _, ok := CutPosition(name); ok != want || ok && array != "w_each" {
			t.Errorf("%s: got %q and %v", name, array, ok)
		}
	}
}

func TestInColumn(t *testing.T) {
	names := []string{"number", "texts", "array"}
	values := []any{1.0, json.RawMessage(`["a"]`), json.RawMessage("[1,null]")}
	for name, want := range map[string]string{"number": "[]", "texts": "[]", "absent": "[]", "array": "[1 NaN]"} {
		if got := fmt.Sprint(InColumn(names, values, name)); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
