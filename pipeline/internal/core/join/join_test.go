package join

import (
	"maps"
	"testing"

	"github.com/aggrun/aggrun/internal/lookup"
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
	for _, text := range []string{"2026-01-01", "20260101", "1767225600", "1767225600000", "2026-01-01T01:00:00+01:00", "1 Jan 2026"} {
		got, err := cell{table: lookup.Of("t.csv", []string{"from"}, []string{text})}.since(Zone{})
		if got != 1767225600e9 || err != nil {
			t.Errorf("%s is %d, %v", text, got, err)
		}
	}
}
