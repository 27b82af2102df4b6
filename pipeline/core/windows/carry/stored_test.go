package carry

import (
	"encoding/hex"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// chain returns a base and a delta. Between them is a commit that was aborted.
func chain() (*Table, [][]byte) {
	t := New()
	argument := t.Number(Column{Name: Name{Argument, "rx * 8"}})
	b := t.Add("b")
	t.Set(b, argument, functions.Point{Time: 1e9, Value: 1.5}, functions.CounterState{})
	t.Sort()
	base := t.Base()
	t.Keep()

	field := t.Number(Column{Name: Name{1, "a.w"}, Field: stream.Field{Path: "a.w", Name: "watts", Doc: "power", Units: "W"}})
	t.Set(b, argument, functions.Point{Time: 9e9, Value: 9}, functions.CounterState{})
	t.Delta()
	t.Discard()

	t.Set(t.Add("a"), field, functions.Point{Time: -2e9, Value: -2}, functions.CounterState{})
	t.Set(b, field, functions.Point{Time: 3e9, Value: 3}, functions.CounterState{})
	t.Sort()
	delta := t.Delta()
	t.Keep()
	return t, [][]byte{base, delta}
}

// stateAfter returns the state of a counter that has had these values, one in each second.
func stateAfter(maxRate float64, values ...float64) functions.CounterState {
	var s functions.Series
	for i, v := range values {
		s.Append(functions.Point{Time: int64(i) * 1e9, Value: v}, functions.Mark{Start: 5, Off: true})
	}
	total := functions.Total{Kind: functions.Counter, End: 60e9, MaxGap: 60e9, MaxRate: maxRate}
	return total.Follow(&s, len(values)-1)
}

// inVersion4 returns what that version stores of a state.
func inVersion4(state functions.CounterState) functions.CounterState {
	state.SetShift(0)
	return state
}

// extendedChain has the states of counters, and a series that is dropped.
func extendedChain() (*Table, [][]byte) {
	t := New()
	plain := t.Number(Column{Name: Name{Argument, "x"}, Meaning: 1})
	bounded := t.Number(Column{Name: Name{Argument, "x with max_rate 2"}, Meaning: 2, Values: 1})
	for i, key := range []string{"a", "b", "c"} {
		s := t.Add(key)
		t.Set(s, plain, functions.Point{Time: int64(i), Value: 0}, stateAfter(0, 999, 1000, 0))
		t.Set(s, bounded, functions.Point{Time: int64(i), Value: 0}, inVersion4(stateAfter(2, 999, 1000, 0)))
	}
	t.Sort()
	base := t.Base()
	t.Keep()
	t.LimitSilent(1, 1)
	t.Set(t.Series()[2], plain, functions.Point{Time: 3e9, Value: 1001}, stateAfter(0, 999, 1000, 0, 1001))
	delta := t.Delta()
	t.Keep()
	return t, [][]byte{base, delta}
}

// shiftedChain has counters whose readings are false for a while. One of them returns in the delta.
func shiftedChain() (*Table, [][]byte) {
	t := New()
	plain := t.Number(Column{Name: Name{Argument, "x"}, Meaning: 1})
	bounded := t.Number(Column{Name: Name{Argument, "x with max_rate 2"}, Meaning: 2, Values: 1})
	for _, key := range []string{"a", "b"} {
		s := t.Add(key)
		t.Set(s, plain, functions.Point{Time: 2e9, Value: 401}, stateAfter(0, 1000, 400, 401))
		t.Set(s, bounded, functions.Point{Time: 2e9, Value: 401}, stateAfter(2, 1000, 400, 401))
	}
	t.Sort()
	base := t.Base()
	t.Keep()
	t.Set(t.Series()[0], bounded, functions.Point{Time: 3e9, Value: 1002}, stateAfter(2, 1000, 400, 401, 1002))
	delta := t.Delta()
	t.Keep()
	return t, [][]byte{base, delta}
}

// pooledChain has arguments that mean different things in different sources.
func pooledChain() (*Table, [][]byte) {
	t := New()
	plain := t.Number(Column{Name: Name{Argument, "x"}, Meaning: 1, MeaningBySource: []uint64{3, 4, 3}, Retired: []uint64{5}})
	t.Set(t.Add("a"), plain, functions.Point{Time: 1e9, Value: 1}, functions.CounterState{})
	t.Sort()
	base := t.Base()
	t.Keep()
	bounded := t.Number(Column{Name: Name{Argument, "x with max_rate 2"}, Meaning: 2, Values: 1, MeaningBySource: []uint64{6, 7, 6}, ValuesBySource: []uint64{3, 4, 3}})
	t.Set(t.Series()[0], bounded, functions.Point{Time: 2e9, Value: 2}, functions.CounterState{})
	delta := t.Delta()
	t.Keep()
	return t, [][]byte{base, delta}
}

func TestAColumnWithAnotherRuleTakesOnlyLastSamples(t *testing.T) {
	_, links := extendedChain()
	added := Column{Name: Name{Argument, "x if on"}, Meaning: 3, Values: 1}
	table, whole, err := Load(links, func(c Column) []Continuation {
		return []Continuation{
			{Column: Column{Name: Name{Argument, "x with max_rate 2"}, Meaning: 2, Values: 1}, OtherRule: c.Meaning != 2},
			{Column: added, OtherRule: true},
		}
	})
	if err != nil || whole {
		t.Fatal(whole, err)
	}
	c := table.Series()[2]
	own, _ := c.Last(1)
	taken, _ := c.Last(0)
	if state := c.State(0); own.Time != 2 || c.State(1) != inVersion4(stateAfter(2, 999, 1000, 0)) || taken.Value != 1001 || !state.IsZero() {
		t.Error(text(table))
	}
}

// Whenever the table is swept or loaded, the same series are known.
func TestOldestSilentSeriesAreDropped(t *testing.T) {
	const most, silence = 5, 3
	r := rand.New(rand.NewPCG(1, 1))
	table, want := New(), map[string]int64{}
	column := table.Number(Column{Name: Name{Argument, "x"}})
	links := [][]byte{table.Base()}
	table.Keep()
	for now := range int64(300) {
		table.LimitSilent(now-silence, most)
		silent := slices.DeleteFunc(slices.Collect(maps.Keys(want)), func(key string) bool { return want[key] > now-silence })
		slices.SortFunc(silent, func(a, b string) int { return sampleAge{want[a], a}.compare(sampleAge{want[b], b}) })
		for _, key := range silent[:max(len(silent)-most, 0)] {
			delete(want, key)
		}
		for range r.IntN(4) {
			key := fmt.Sprint(r.IntN(30))
			found := From(table.Series(), key)
			if len(found) == 0 || found[0].Key != key {
				found = []*Series{table.Add(key)}
			}
			table.Set(found[0], column, functions.Point{Time: now}, functions.CounterState{})
			table.Sort()
			want[key] = now
		}
		links = append(links, table.Delta())
		switch table.Keep(); r.IntN(20) {
		case 0:
			table.Expire(-1000+now, now-silence, 0)
		case 1:
			table, _, _ = Load(links, all)
		}
		got := map[string]int64{}
		for _, s := range table.Series() {
			if p, ok := table.Last(s, column); ok {
				got[s.Key] = p.Time
			}
		}
		if !maps.Equal(got, want) {
			t.Fatalf("at %d: %v, want %v", now, got, want)
		}
	}
}

func text(t *Table) string {
	s := fmt.Sprint(t.columns, t.Newest(), t.Size(), t.horizon)
	for _, series := range t.Series() {
		s += fmt.Sprint(series.Key, series.last, series.states)
	}
	return s
}

func all(c Column) []Continuation { return []Continuation{{Column: c}} }

// Every later release has to read the files in testdata, which have a link in each line.
func TestStoredFormat(t *testing.T) {
	t.Run("v1", func(t *testing.T) { checkStored(t, "testdata/v1.hex", chain) })
	t.Run("v3", func(t *testing.T) { checkStored(t, "testdata/v3.hex", pooledChain) })
	t.Run("v4", func(t *testing.T) { checkStored(t, "testdata/v4.hex", extendedChain) })
	t.Run("v5", func(t *testing.T) { checkStored(t, "testdata/v5.hex", shiftedChain) })
}

// v2.hex has the extendedChain with the earlier states of counters. Series b is in the middle of a glitch, which must
// still be taken back, even if its state is stored again before the next sample comes.
func TestEarlierStatesOfCountersContinue(t *testing.T) {
	stored, err := os.ReadFile("testdata/v2.hex")
	if err != nil {
		t.Fatal(err)
	}
	links := linksOf(stored)
	for range 2 {
		table, whole, err := Load(links, all)
		if err != nil || !whole {
			t.Fatal(whole, err)
		}
		b := table.Series()[1]
		for column, maxRate := range []float64{0, 2} {
			last, _ := b.Last(column)
			s := functions.Series{Continues: true, State: b.State(column)}
			s.Points = []functions.Point{last, {Time: 1e9, Value: 1001}}
			total := functions.Total{Kind: functions.Counter, End: 60e9, MaxGap: 60e9, MaxRate: maxRate}
			total.Follow(&s, -1)
			if total.LastStep != functions.StepTakenBack {
				t.Errorf("with max_rate %v, the return is a step of kind %d", maxRate, total.LastStep)
			}
		}
		links = [][]byte{table.Base()}
	}
}

func linksOf(stored []byte) (links [][]byte) {
	for line := range strings.FieldsSeq(string(stored)) {
		link, _ := hex.DecodeString(line)
		links = append(links, link)
	}
	return links
}

func checkStored(t *testing.T, file string, made func() (*Table, [][]byte)) {
	want, links := made()
	stored, err := os.ReadFile(file)
	if written := fmt.Sprintf("%x\n%x\n", links[0], links[1]); err != nil || written != string(stored) {
		t.Fatalf("%v: the format has changed, and needs another version:\n%s", err, written)
	}
	if got, whole, err := Load(linksOf(stored), all); err != nil || !whole || text(got) != text(want) {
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
	if table.Expire(3e9, 3e9, 0); len(table.Series()) != 1 || table.Series()[0].Key != "b" || table.Size() >= size {
		t.Errorf("left is %s", text(table))
	}
}

// FuzzLoad reads any base and delta. A table that is accepted can be written and read again, and does not grow by that.
func FuzzLoad(f *testing.F) {
	_, links := chain() // those of testdata/v1.hex
	f.Add(links[0], links[1])
	_, links = extendedChain()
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
