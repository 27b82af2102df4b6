package program

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has worlds in which a pipeline has a history already.

// MonthWorld has a source that keeps two days, and a pipeline that has read and lost two records of a month.
func MonthWorld(t *testing.T) (w *world.World, stateTopic string) {
	w = world.New(t, 1, nil)
	w.Create("meters", map[string]string{"retention.ms": "172800000"})
	for _, text := range []string{`{"a":1}`, `{"b":5,"a":2}`} {
		w.PutTexts("meters", 0, world.Epoch, text)
		if _, err := RunPlain(w, fmt.Sprintf(world.Monthly, ""), false); err != nil {
			t.Fatal(err)
		}
		if err := w.Fake.DeleteRecords("meters", 0, w.End(stream.Partition{Topic: "meters"})); err != nil {
			t.Fatal(err)
		}
	}
	return w, planner.StateTopic(Config(w, "w").Group + ".m")
}

// PricedDays is a world in which the customers a and b have used one unit on each day from 1 to 3 April. They have a
// partition each, and the last day is open.
type PricedDays struct {
	*world.World
	Settings string // of the pipeline
	Where    string
	Since    string
}

// Begin makes the world, and runs the pipeline with the first prices.
func (d *PricedDays) Begin(t *testing.T) {
	d.World = world.New(t, 1, map[string]int32{"t1": 2})
	for day := 1; day <= 3; day++ {
		d.Use("a", day)
		d.Use("b", day)
	}
	d.RunWithRows(world.FirstPrices)
}

// Use writes a record in which a customer uses one unit on a day of April.
func (d *PricedDays) Use(customer string, day int) {
	partition := int32(0)
	if customer == "b" {
		partition = 1
	}
	d.PutTexts("t1", partition, world.OnApril(day, 6), fmt.Sprintf(`{"id":%q,"x":1}`, customer))
}

// SpecWithRows writes a table to a new path, because the tests load each text of a spec only once.
func (d *PricedDays) SpecWithRows(rows string) string {
	path := filepath.Join(d.T.TempDir(), "customers.csv")
	if err := os.WriteFile(path, []byte("id,from,plan,price\n"+rows), 0o600); err != nil {
		d.T.Fatal(err)
	}
	return fmt.Sprintf(`pipelines: {p: {source: {topics: t1, format: json%s, lookup: {c: {file: %q, key: id%s}}}, %s, window: 1d,
  idle: off, aggregates: {cost: sum(x * c.price)}, sink: {topic: out, partitions: 1, time: start}, updates: {revise: 90d}}}`,
		d.Where, path, d.Since, d.Settings)
}

// RunWithRows runs the pipeline with other rows in its table, and keeps the last day open.
func (d *PricedDays) RunWithRows(rows string) (log string) {
	d.T.Helper()
	return MustRun(d.World, d.SpecWithRows(rows), KeepOpen)
}

// WantBills compares the last version of each result of 2 April with texts such as "basic: 4".
func (d *PricedDays) WantBills(want ...string) {
	d.T.Helper()
	last := map[string]string{}
	isOfOtherDay := func(r *kgo.Record) bool { return r.Timestamp.UTC().Day() != 2 }
	for _, r := range slices.DeleteFunc(d.InOrder("out-updates"), isOfOtherDay) {
		if len(r.Value) == 0 {
			delete(last, string(r.Key))
			continue
		}
		var bill struct {
			Plan string `json:"c_plan"`
			ID   string
			Cost float64
		}
		if err := json.Unmarshal(r.Value, &bill); err != nil {
			d.T.Fatal(err)
		}
		text := fmt.Sprintf("%s: %v %s", bill.Plan+bill.ID, bill.Cost, strings.Join(records.WarningsOf(r), ","))
		last[string(r.Key)] = strings.TrimSpace(text)
	}
	if got := slices.Sorted(maps.Values(last)); !slices.Equal(got, want) {
		d.T.Errorf("the bills are %q, want %q", got, want)
	}
}

// ClosedHour has a worker write the hour before the last, with a record of a and of b. It returns its start.
func ClosedHour(w *world.World) time.Time {
	start := time.Now().Add(-2 * time.Hour).Truncate(time.Hour)
	w.PutTexts("meter", 0, start, `{"id":"a","x":1}`, `{"id":"b","x":2}`)
	if _, err := RunPlain(w, fmt.Sprintf(world.Meters, "updates: 1m"), true); err != nil {
		w.T.Fatal(err)
	}
	return start
}
