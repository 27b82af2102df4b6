package kafka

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

	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The tests of this file revise windows after edits of a lookup table.

// pricedDays is a world in which the customers a and b have used one unit on each day from 1 to 3 April. They have a
// partition each, and the last day is open.
type pricedDays struct {
	*world
	settings string // of the pipeline
	where    string
	since    string
}

const (
	firstPrices = "a,2026-01-01,basic,2\nb,2026-01-01,pro,3\n"
	byPlan      = "group_by: c.plan"
)

func (d *pricedDays) begin(t *testing.T) {
	d.world = newWorld(t, 1, map[string]int32{"t1": 2})
	for day := 1; day <= 3; day++ {
		d.use("a", day)
		d.use("b", day)
	}
	d.runWithRows(firstPrices)
}

func (d *pricedDays) use(customer string, day int) {
	partition := int32(0)
	if customer == "b" {
		partition = 1
	}
	d.putTexts("t1", partition, onApril(day, 6), fmt.Sprintf(`{"id":%q,"x":1}`, customer))
}

// specWithRows writes a table to a new path, because the tests load each text of a spec only once.
func (d *pricedDays) specWithRows(rows string) string {
	path := filepath.Join(d.t.TempDir(), "customers.csv")
	if err := os.WriteFile(path, []byte("id,from,plan,price\n"+rows), 0o600); err != nil {
		d.t.Fatal(err)
	}
	return fmt.Sprintf(`pipelines: {p: {source: {topics: t1, format: json%s, lookup: {c: {file: %q, key: id%s}}}, %s, window: 1d,
  idle: off, aggregates: {cost: sum(x * c.price)}, sink: {topic: out, partitions: 1, time: start}, updates: {revise: 90d}}}`,
		d.where, path, d.since, d.settings)
}

func (d *pricedDays) runWithRows(rows string) (log string) {
	d.t.Helper()
	return d.mustRun(d.specWithRows(rows), keepOpen)
}

// wantBills compares the last version of each result of 2 April with texts such as "basic: 4".
func (d *pricedDays) wantBills(want ...string) {
	d.t.Helper()
	last := map[string]string{}
	isOfOtherDay := func(r *kgo.Record) bool { return r.Timestamp.UTC().Day() != 2 }
	for _, r := range slices.DeleteFunc(d.inOrder("out-updates"), isOfOtherDay) {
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
			d.t.Fatal(err)
		}
		text := fmt.Sprintf("%s: %v %s", bill.Plan+bill.ID, bill.Cost, strings.Join(records.WarningsOf(r), ","))
		last[string(r.Key)] = strings.TrimSpace(text)
	}
	if got := slices.Sorted(maps.Values(last)); !slices.Equal(got, want) {
		d.t.Errorf("the bills are %q, want %q", got, want)
	}
}

const (
	refusedForMisses = "would get the warning lookup-misses"
	refusedForGroups = "would lose records or vanish"
)

func TestRevisionsAfterEditsOfADatedTable(t *testing.T) {
	const (
		byPartition = "shard: partition, group_by: [$partition, c.plan]"
		onlyKnown   = ", where: c.plan != nil"
		withoutB    = "a,2026-01-01,basic,2\nb,2026-04-03,pro,3\n"
		withoutBoth = "a,2026-04-03,basic,2\nb,2026-04-03,pro,3\n"
	)
	unchanged := []string{"basic: 2", "pro: 3"}
	for name, c := range map[string]struct {
		settings, where string
		rows            string
		late            string // the customer of the late record
		want            []string
		refusal         string
	}{
		"a new customer":         {byPlan, "", firstPrices + "c,2026-01-01,pro,5\n", "a", []string{"basic: 4", "pro: 3"}, ""},
		"its own late record":    {byPlan, "", firstPrices + "c,2026-04-02,max,5\n", "c", []string{"basic: 2", "max: 5", "pro: 3"}, ""},
		"a backdated price":      {byPlan, "", firstPrices + "b,2026-04-02,pro,7\n", "a", []string{"basic: 4", "pro: 7"}, ""},
		"a price, by partition":  {byPartition, "", firstPrices + "a,2026-04-02,basic,7\n", "a", []string{"basic: 14", "pro: 3"}, ""},
		"pruned rows":            {"group_by: id", "", withoutB, "a", []string{"a: 2", "b: 3"}, refusedForMisses},
		"pruned rows of a group": {byPlan, "", withoutB, "a", unchanged, refusedForMisses},
		"a group vanishes":       {byPlan, "", firstPrices + "b,2026-04-02,basic,3\n", "a", unchanged, refusedForGroups},
		"in its own partition":   {byPartition, "", firstPrices + "a,2026-04-02,max,2\n", "a", unchanged, refusedForGroups},
		"where loses a group":    {byPlan, onlyKnown, withoutB, "a", unchanged, refusedForGroups},
		"where loses all groups": {byPlan, onlyKnown, withoutBoth + "c,2026-01-01,max,5\n", "c", unchanged, refusedForGroups},

		// Without an edit of the day's rows, it is the late record that has no price, and the revision says so.
		"an unknown customer after an edit of the open day": {
			"group_by: id", "", firstPrices + "c,2026-04-03,pro,5\n", "d",
			[]string{"a: 2 lookup-misses", "b: 3 lookup-misses", "d: 0 lookup-misses"}, "",
		},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			d := &pricedDays{settings: c.settings, where: c.where, since: ", since: from"}
			d.begin(t)
			// The edit has its own run, so that only the checkpoint can tell the next one about it.
			d.runWithRows(c.rows)
			d.use(c.late, 2)
			log := d.runWithRows(c.rows)
			d.wantBills(c.want...)
			if c.refusal == "" {
				d.wantNoLog(log, "not revised")
			} else {
				d.wantLog(log, "revision-skipped", c.refusal, "from 2026-04-02T00:00:00Z to 2026-04-03T00:00:00Z")
			}
		}))
	}
}

// Pruning adds no warning to a window that has one already, and would replace every bill with 0.
func TestPrunedTableDoesNotReviseAWindowWithMisses(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := &pricedDays{settings: "group_by: id", since: ", since: from"}
		d.begin(t)
		d.use("z", 2)
		d.runWithRows(firstPrices)

		d.use("a", 2)
		d.wantLog(d.runWithRows("a,2026-04-03,basic,2\nb,2026-04-03,pro,3\n"), "revision-skipped", "before the table's first row")
		d.wantBills("a: 2 lookup-misses", "b: 3 lookup-misses", "z: 0 lookup-misses")
	})
}

func TestGroupThatShrinksAfterAnEditIsNotRevised(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := &pricedDays{settings: byPlan, since: ", since: from"}
		d.begin(t)
		d.use("c", 2)
		d.runWithRows(firstPrices + "c,2026-01-01,pro,5\n")
		d.wantBills("basic: 2", "pro: 8")

		moved := firstPrices + "c,2026-01-01,basic,5\n"
		d.use("a", 2)
		d.wantLog(d.runWithRows(moved), refusedForGroups, "--overwrite --withdraw")
		d.wantBills("basic: 2", "pro: 8")
	})
}

// A window that has no record any more yields no result that could be compared with the old ones.
func TestWindowThatAnEditEmptiesIsReported(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := &pricedDays{settings: byPlan, where: ", where: c.price > 0", since: ", since: from"}
		d.begin(t)
		d.use("a", 1)
		d.use("a", 4)
		d.use("b", 4)
		d.runWithRows(firstPrices)
		d.use("a", 1)
		d.use("a", 3)
		log := d.runWithRows(firstPrices + "a,2026-04-02,basic,0\nb,2026-04-02,pro,0\na,2026-04-03,basic,2\nb,2026-04-03,pro,3\n")
		d.wantLog(log, refusedForGroups, "from 2026-04-02T00:00:00Z to 2026-04-03T00:00:00Z")
		d.wantBills("basic: 2", "pro: 3")
	})
}

func TestRevisionsResumeAfterTheAdvisedBackfill(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := &pricedDays{settings: byPlan, since: ", since: from"}
		d.begin(t)
		moved := firstPrices + "b,2026-04-02,basic,3\n"
		d.use("a", 2)
		d.wantLog(d.runWithRows(moved), refusedForGroups)

		request := BackfillRequest{From: onApril(2, 0), To: onApril(2, 0).Add(24 * time.Hour), Mode: BackfillOverwrite, Withdraw: true}
		d.mustBackfill(d.specWithRows(moved), request)
		d.wantBills("basic: 7")
		d.use("b", 2)
		d.wantNoLog(d.runWithRows(moved), "not revised")
		d.wantBills("basic: 10")
	})
}

func TestRevisionClearsMissesAfterAnEdit(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := &pricedDays{settings: "group_by: id", since: ", since: from"}
		d.begin(t)
		d.use("c", 2)
		d.use("d", 2)
		d.runWithRows(firstPrices)

		d.use("a", 2)
		d.runWithRows(firstPrices + "c,2026-01-01,pro,5\n")
		d.wantBills("a: 4 lookup-misses", "b: 3 lookup-misses", "c: 5 lookup-misses", "d: 0 lookup-misses")
		d.use("a", 2)
		d.runWithRows(firstPrices + "c,2026-01-01,pro,5\nd,2026-01-01,pro,1\n")
		d.wantBills("a: 6", "b: 3", "c: 5", "d: 1")
	})
}

func TestRevisionsAfterEditsOfATableWithoutSince(t *testing.T) {
	for name, c := range map[string]struct {
		rows string
		want string
		says string
	}{
		"a new customer":   {firstPrices + "c,2026-01-01,pro,5\n", "basic: 2", "since column"},
		"another spelling": {"a,2026-01-01,basic,2.00\nb,2026-01-01,pro,$3\n", "basic: 4", "Revised windows"},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			d := &pricedDays{settings: byPlan}
			d.begin(t)
			d.use("a", 2)
			d.wantLog(d.runWithRows(c.rows), c.says)
			d.wantBills(c.want, "pro: 3")
		}))
	}
}

// The group gold looks missing, but its records have counted in basic.
func TestOnlyMissingDoesNotAddAGroupThatTheTableHasRenamed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := &pricedDays{settings: byPlan}
		d.begin(t)
		moved := d.specWithRows(strings.Replace(firstPrices, "basic", "gold", 1))
		d.wantLog(d.mustBackfill(moved, BackfillRequest{Mode: BackfillOnlyMissing}), "twice")
		d.wantBills("basic: 2", "pro: 3")
	})
}

// April could be computed again with the new price, but only its snapshot still knows the first record of 31 March.
func TestEditOfATableKeepsTheRowsOfUnique(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := &pricedDays{world: newWorld(t, 1, map[string]int32{"t1": 1}), settings: "group_by: id", where: ", unique: {by: n, within: 2d}"}
		monthly := strings.NewReplacer("window: 1d", "window: 1mo", ", updates: {revise: 90d}", "")
		put := func(n int, at time.Time) { d.putTexts("t1", 0, at, fmt.Sprintf(`{"id":"a","x":1,"n":%d}`, n)) }
		put(1, onApril(0, 6))
		put(2, onApril(0, 7))
		put(3, onApril(1, 6))
		d.mustRun(monthly.Replace(d.specWithRows(firstPrices)), keepOpen)
		d.deleteBefore("t1", 1)
		put(1, onApril(1, 7))
		d.mustRun(monthly.Replace(d.specWithRows(strings.Replace(firstPrices, "basic,2", "basic,5", 1))))
		d.wantCounts("out", 2, 1)
	})
}
