package stored

import (
	"math"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

type part struct {
	size     uint8
	restored bool `stored:"-"`
}

func (p *part) Restore() { p.restored = true }

type whole struct {
	name          string
	at            int64
	values        []float64
	absent, empty []int
	parts         [2]*part
	byName        map[string]part
	byNumber      map[int]bool
	began         time.Time
	source        *rand.PCG
	scratch       func() `stored:"-"`
}

func TestValuesComeBack(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "whole.json.gz")
	want := whole{
		name: `a "<b>"`, at: math.MaxInt64 - 1, values: []float64{0.1, 1e300, math.Inf(-1), math.NaN()},
		absent: nil, empty: []int{},
		parts: [2]*part{nil, {size: 255}}, byName: map[string]part{"a": {}}, byNumber: map[int]bool{},
		began: time.Unix(1_700_000_000, 1).UTC(), source: rand.NewPCG(1, 2), scratch: func() {},
	}
	if err := Write(path, &want); err != nil {
		t.Fatal(err)
	}
	got, err := Read[whole](path)
	if err != nil {
		t.Fatal(err)
	}
	if len(got.values) != 4 || !math.IsNaN(got.values[3]) {
		t.Fatalf("got the values %v", got.values)
	}
	got.values = got.values[:3] // NaN equals nothing.
	want.values = want.values[:3]
	want.scratch = nil
	want.parts[1].restored = true
	want.byName["a"] = part{restored: true}
	if !reflect.DeepEqual(*got, want) {
		t.Errorf("got %+v, want %+v", *got, want)
	}
}

func TestNothingIsDroppedSilently(t *testing.T) {
	path := filepath.Join(t.TempDir(), "value.json.gz")
	check := func(err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	check(Write(path, &struct{ do func() }{func() {}}), "do: a func() cannot be stored")
	check(Write(path, &whole{byNumber: map[int]bool{1: true}}), "byNumber: a map[int]bool cannot be stored")

	if err := Write(path, &struct{ size int }{256}); err != nil {
		t.Fatal(err)
	}
	_, err := Read[whole](path)
	check(err, "stored.whole has no field size")
	_, err = Read[part](path)
	check(err, "out of range")
	_, err = Read[[]int](path)
	check(err, "does not fit a []int")
}
