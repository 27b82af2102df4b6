package postgres

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/export/feed"
)

func TestListsFollowTheTypeOfTheirColumn(t *testing.T) {
	for _, c := range []struct{ typ, value, want string }{
		{"text[]", `["a,b","","NULL","\"\\",5]`, `{"a,b","","NULL","\"\\","5"}`},
		{"double precision[]", `[1e+300,null,"+Inf"]`, `{"1e+300",NULL,"+Inf"}`},
		{"boolean[]", `[true]`, `{"true"}`},
		{"bigint[]", `7`, `7`},
		{"jsonb", `[1,"a"]`, `[1,"a"]`},
	} {
		col := column{typ: ColumnType{Name: c.typ}, values: make([][]byte, 2)}
		col.set(0, feed.Value{Text: []byte(c.value)})
		col.set(1, feed.Value{})
		if string(col.values[0]) != c.want || col.values[1] != nil {
			t.Errorf("%s as %s: %q, want %s and null", c.value, c.typ, col.values, c.want)
		}
	}
}
