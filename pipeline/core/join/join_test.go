package join

import (
	"maps"
	"testing"

	"github.com/aggrun/aggrun/internal/files/lookup"
)

func indexOf(t *testing.T, keys ...string) *Index {
	t.Helper()
	var rows [][]string
	for _, key := range keys {
		rows = append(rows, []string{key})
	}
	x, wrong := NewIndex(lookup.Of("t.csv", []string{"id"}, rows...), Definition{Key: []int{0}, Since: None})
	if wrong != nil || len(maps.Collect(x.Keys())) != len(keys) {
		t.Fatal(wrong, maps.Collect(x.Keys()))
	}
	return x
}

func find(x *Index, key string) int32 {
	var p Probe
	p.Find(x, [][]byte{[]byte(key)}, nil)
	return p.Rows[0]
}

func TestRespelledKeys(t *testing.T) {
	x := indexOf(t, "7.0", "1.0", "1", "8", "TRUE", "10.0.0.0", "9007199254740992.0", "1.1", "1.10", "2.10")
	for key, want := range map[string]int32{
		"7": 0, "7.0": 0, "1.0": 1, "1": 2, "8.0": 3, "true": 4, "True": 4,
		"7,00": 0, "1.1": 7, "1.10": 8, "2.1": None,
		"07": None, "7.000": None, "10.0.0": None, "9007199254740992": None, "": None,
	} {
		if got := find(x, key); got != want || (x.Versions(key) == nil) != (want == None) {
			t.Errorf("%q has row %d and the versions %v, want row %d", key, got, x.Versions(key), want)
		}
	}
}

func TestKeysInBothUnicodeForms(t *testing.T) {
	x := indexOf(t, "Ko\u0308ln", "Zürich", "Malmo\u0308", "Malmö", "Go\u0308rz\xff7.0", "\u1112\u1161\u11ab")
	for key, want := range map[string]int32{
		"Köln": 0, "Ko\u0308ln": 0, "Zürich": 1, "Zu\u0308rich": 1, "Malmo\u0308": 2, "Malmö": 3,
		"Görz\xff7": 4, "Görz\xff7.0": 4, "Go\u0308rz\xff7": 4, "한": 5, "Koln": None, "Zu\u0301rich": None,
	} {
		if got := find(x, key); got != want {
			t.Errorf("%+q has row %d, want %d", key, got, want)
		}
	}
	for _, key := range [][]byte{[]byte("unknown"), []byte("Łódź")} {
		if n := testing.AllocsPerRun(10, func() { x.Has(key) }); n > 0 {
			t.Errorf("a miss of %s allocates %v times", key, n)
		}
	}
}

func TestRepeatedKeys(t *testing.T) {
	table := lookup.Of("t.csv", []string{"id", "from", "price", "note"},
		[]string{"a", "2026", "1.5", "x"}, []string{"b", "2026", "2", "x"}, []string{"a", "2026-01-01", "1.50", "y"})
	for _, since := range []int{None, 1} {
		x, _ := NewIndex(table, Definition{Key: []int{0}, Since: since})
		disagreements := func(column string, form Form) []Mistake {
			cells, _ := NewCells(table, table.Column(column), form, Zone{})
			return x.Disagreements([]Reading{{column, form, cells}})
		}
		if got := disagreements("price", Number); got != nil {
			t.Errorf("equal prices give %v", got)
		}
		if got := disagreements("note", Text); len(got) != 1 || got[0].Row != 2 {
			t.Errorf("different notes give %v", got)
		}
		// The hashes in checkpoints cover these rows, so a repetition must not be among them.
		if keys := maps.Collect(x.Keys()); len(keys["a"]) != 1 || len(keys["b"]) != 1 {
			t.Errorf("the rows are %v", keys)
		}
	}
}

func TestWholeHashIsCompared(t *testing.T) {
	x := indexOf(t, "a")
	a := x.hash([]byte("a"))
	for _, other := range []slot{{low: a.low, high: a.high ^ 1}, {low: a.low ^ 1<<63, high: a.high}} {
		if x.find(other).target != None {
			t.Errorf("%x has found the slot of %x", other, a)
		}
	}
}

func TestFormsOfSince(t *testing.T) {
	for _, text := range []string{"2026-01-01", "20260101", "1767225600", "1767225600000", "2026-01-01T01:00:00+01:00", "1 Jan 2026", "2026"} {
		got, err := cell{table: lookup.Of("t.csv", []string{"from"}, []string{text})}.sinceOrYear(Zone{})
		if got != 1767225600e9 || err != nil {
			t.Errorf("%s is %d, %v", text, got, err)
		}
	}
}
