package lookup

import "testing"

func TestFind(t *testing.T) {
	columns := []string{"Site Name", "Gro\u0308ße", "id", "ID", "kW-h", "kW h"}
	for name, want := range map[string]int{
		"site_name": 0,
		"größe":     1, // macOS saves the accent as a character of its own.
		"ID":        3,
		"kwh":       -1, // It could be either of two.
		"_":         -1,
	} {
		if got := Find(columns, name); got != want {
			t.Errorf("%s is column %d, want %d", name, got, want)
		}
	}
}
