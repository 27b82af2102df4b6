package postgres

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/export/table"
)

func TestEmptyTableIsNewsOnce(t *testing.T) {
	usage := table.Name{Schema: "metering", Table: "usage"}
	other := table.Name{Schema: "public", Table: "usage"}
	var m Monitor
	for _, step := range []struct {
		what   string
		name   table.Name
		oid    uint32
		isNews bool
	}{
		{"the first sink opens the table", usage, 7, true},
		{"another sink opens it", usage, 7, false},
		{"another table is empty", other, 8, true},
		{"the first one is opened again", usage, 7, false},
		{"it is restored again", usage, 9, true},
	} {
		if got := m.noteEmpty(step.name, step.oid); got != step.isNews {
			t.Errorf("%s: got %t, want %t", step.what, got, step.isNews)
		}
	}
}
