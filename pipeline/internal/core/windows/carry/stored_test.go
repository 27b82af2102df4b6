package carry

import (
	"encoding/hex"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// chain returns a base and a delta. Between them is a commit that was aborted.
func chain() (*Table, [][]byte) {
	t := New()
	argument := t.Number(Column{Name: Name{Argument, "rx * 8"}})
	b := t.Add("b")
	t.Set(b, argument, functions.Point{Time: 1e9, Value: 1.5})
	t.Sort()
	base := t.Base()
	t.Keep()

	field := t.Number(Column{Name: Name{1, "a.w"}, Field: stream.Field{Path: "a.w", Name: "watts", Doc: "power", Units: "W"}})
	t.Set(b, argument, functions.Point{Time: 9e9, Value: 9})
	t.Delta()
	t.Discard()

	t.Set(t.Add("a"), field, functions.Point{Time: -2e9, Value: -2})
	t.Set(b, field, functions.Point{Time: 3e9, Value: 3})
	t.Sort()
	delta := t.Delta()
	t.Keep()
	return t, [][]byte{base, delta}
}

func text(t *Table) string {
	s := fmt.Sprint(t.columns, t.Newest(), t.Size())
	for _, series := range t.Series() {
		s += fmt.Sprint(series.Key, series.last)
	}
	return s
}

func all(c Column) []Column { return []Column{c} }

// Every later release has to read testdata/v1.hex, which has a link in each line.
func TestStoredFormat(t *testing.T) {
	want, links := chain()
	stored, err := os.ReadFile("testdata/v1.hex")
	if written := fmt.Sprintf("%x\n%x\n", links[0], links[1]); err != nil || written != string(stored) {
		t.Fatalf("%v: the format has changed, and needs another version:\n%s", err, written)
	}
	links = nil
	for line := range strings.FieldsSeq(string(stored)) {
		link, _ := hex.DecodeString(line)
		links = append(links, link)
	}
	if got, whole, err := Load(links, all); err != nil || !whole || text(got) != text(want) {
		t.Errorf("got %s, %v, %v; want %s", text(got), whole, err, text(want))
	}
}

func TestLinksThatAreCutShortAreRefused(t *testing.T) {
	_, links := chain()
	for n := range links[1] {
		if _, _, err := Load([][]byte{links[0], links[1][:n]}, all); err == nil {
			t.Errorf("%d of %d bytes are loaded", n, len(links[1]))
		}
	}
	if _, _, err := Load([][]byte{{version + 1, 0, 0}}, all); err == nil {
		t.Error("a later version is loaded")
	}
}

func TestOldSeriesExpire(t *testing.T) {
	table, _ := chain()
	size := table.Size()
	if table.Expire(3e9, 0); len(table.Series()) != 1 || table.Series()[0].Key != "b" || table.Size() >= size {
		t.Errorf("left is %s", text(table))
	}
}

// FuzzLoad reads any base and delta. A table that is accepted can be written and read again, and does not grow by that.
func FuzzLoad(f *testing.F) {
	_, links := chain() // those of testdata/v1.hex
	f.Add(links[0], links[1])
	f.Fuzz(func(t *testing.T, base, delta []byte) {
		table, _, err := Load([][]byte{base, delta}, all)
		if err != nil {
			return
		}
		written := table.Base()
		if again, _, err := Load([][]byte{written}, all); err != nil || len(again.Series()) > len(table.Series()) || len(written) > 2*(len(base)+len(delta)) {
			t.Errorf("%s is written as %x: %v", text(table), written, err)
		}
	})
}
