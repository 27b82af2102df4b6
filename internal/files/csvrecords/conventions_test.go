package csvrecords

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// columnX returns the values of the column x, up to an error, and whether there is a note or an error about a convention.
// others has the further columns that the spec uses.
func columnX(t *testing.T, text string, others map[string]Use) (values []string, isDoubted bool, err error) {
	t.Helper()
	o := Options{Named: map[string]Use{"t": Time, "x": Number, "y": others["y"], "z": others["z"]}, Time: "t"}
	r, _, err := Open(bufio.NewReader(strings.NewReader(text)), o)
	if err != nil {
		t.Fatal(err)
	}
	for {
		record, err := r.Next()
		if errors.Is(err, io.EOF) {
			return values, strings.Contains(strings.Join(r.Notes(), " "), "was read as"), nil
		}
		if err != nil {
			return values, true, err
		}
		var row struct{ X json.RawMessage }
		if err := json.Unmarshal(record.Value, &row); err != nil {
			t.Fatal(err)
		}
		values = append(values, string(row.X))
	}
}

// A column that the spec does not use as a number decides alike, but never silently.
func TestOtherColumnsCountWhetherOrNotTheyAreUsed(t *testing.T) {
	f := func(text, want string, wantsNote bool) {
		t.Helper()
		for _, use := range []Use{Unnamed, Label, Number} {
			got, hasNote, err := columnX(t, text, map[string]Use{"y": use})
			if err != nil || got[0] != want || hasNote != (wantsNote || use != Number) {
				t.Errorf("%q with use %d of y: got %v, a note: %v, %v; want %s", text, use, got, hasNote, err, want)
			}
		}
	}
	f("t;x;y\n1;1,234;1.5\n", "1.234", true)
	f("t;x;y\n1;1,234;1,5\n", "1.234", false)
	f("t;x;y\n1;1.234;1,5\n", "1234", false)
	f("t;x;y;z\n1;1.234;1,5;2.1\n", "1234", true)
	f("t\tx\ty\n1\t1.234\t1,5\n", "1234", true)
	f("t;x;y\n1;1.234;2.1\n", "1.234", false)
	f("t;x;y\n1;1.234;1.234.567.890\n", "1234", false)
	f("t;x;y\n1;1.234;1.000.000.000\n", "1234", false)
	f("t,x,y\n1,\"$1,234\",192.168.100.101\n", "1234", true)
	f("t,x,y\n1,\"$1,234\",192.168.001.010\n", "1234", true)
	// Reading ahead for y must not change what is known about x.
	f("t,y,x\n1,\"1,234\",1.234\n2,0.5,\"1,5\"\n", "1.234", true)
}

// randomTable returns a file with the columns t, y, x and z, the cells of x, and the notation of the same lookup table.
func randomTable(random *rand.Rand) (text string, xs []string, notation *Notation) {
	kinds := [][]string{
		{"7", "1,234", "1.234"},
		{"7", "1,234", "1.234", "0.5", "0,5"},
		{"7", "$1,234", "$1.234", "$0.5", "1,234"},
		{"7", "1,234 zł", "1.234 zł", "0,5 zł", "1.234"},
		{"01/02/2026", "13/02/2026", "02/13/2026", "01.02.2026"},
	}
	separator := separators[random.IntN(len(separators))]
	notation = newNotation(separator, 3)
	kindOf := random.Perm(len(kinds))[:3]
	text = strings.ReplaceAll("t y x z\n", " ", string(separator))
	for range 1 + random.IntN(3) {
		text += "1"
		for column, kind := range kindOf {
			cell := kinds[kind][random.IntN(len(kinds[kind]))]
			notation.learn(column, cell)
			text += fmt.Sprintf("%c%q", separator, cell)
			if column == 1 {
				xs = append(xs, cell)
			}
		}
		text += "\n"
	}
	return text, xs, notation
}

func TestCellsDoNotDependOnTheSpec(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		text, _, _ := randomTable(random)
		want, _, _ := columnX(t, text, nil)
		got, _, err := columnX(t, text, map[string]Use{"y": Number, "z": Number})
		if err != nil && !strings.HasPrefix(err.Error(), "column x") { // Another column has stopped the reader early.
			want = want[:min(len(want), len(got))]
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%q: x is %v alone, and %v with the other columns", text, want, got)
		}
	}
}

func TestRecordsAreReadLikeLookupTablesOrDoubted(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 10_000 {
		text, cells, notation := randomTable(random)
		got, isDoubted, _ := columnX(t, text, nil)
		if isDoubted {
			continue
		}
		for i, cell := range cells {
			want, err := notation.Number(1, cell)
			if _, isDate := anyDateIn(cell); isDate {
				want, err = notation.Date(1, cell)
			}
			if err != nil || strings.Trim(got[i], `"`) != want {
				t.Fatalf("%q: %s is silently %s, but a lookup table gives %q, %v", text, cell, got[i], want, err)
			}
		}
	}
}
