package postgres

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
)

func TestListsFollowTheTypeOfTheirColumn(t *testing.T) {
	for _, c := range []struct{ typ, value, want string }{
		{"text[]", `["a,b","","NULL","\"\\",5]`, `{"a,b","","NULL","\"\\","5"}`},
		{"double precision[]", `[1e+300,null,"+Inf"]`, `{"1e+300",NULL,"+Inf"}`},
		{"boolean[]", `[true]`, `{"true"}`},
		{"bigint[]", `7`, `7`},
		{"jsonb", `[1,"a"]`, `[1,"a"]`},
	} {
		typ := ColumnType{Name: c.typ}
		got, null := typ.Literal(resultvalues.Value{Text: []byte(c.value)}), typ.Literal(resultvalues.Value{})
		if string(got) != c.want || null != nil {
			t.Errorf("%s as %s: %q and %q, want %s and null", c.value, c.typ, got, null, c.want)
		}
	}
}
