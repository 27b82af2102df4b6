package backfill_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// The tests of this file revise windows after edits of a lookup table.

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
		"a new customer":         {world.ByPlan, "", world.FirstPrices + "c,2026-01-01,pro,5\n", "a", []string{"basic: 4", "pro: 3"}, ""},
		"its own late record":    {world.ByPlan, "", world.FirstPrices + "c,2026-04-02,max,5\n", "c", []string{"basic: 2", "max: 5", "pro: 3"}, ""},
		"a backdated price":      {world.ByPlan, "", world.FirstPrices + "b,2026-04-02,pro,7\n", "a", []string{"basic: 4", "pro: 7"}, ""},
		"a price, by partition":  {byPartition, "", world.FirstPrices + "a,2026-04-02,basic,7\n", "a", []string{"basic: 14", "pro: 3"}, ""},
		"pruned rows":            {"group_by: id", "", withoutB, "a", []string{"a: 2", "b: 3"}, refusedForMisses},
		"pruned rows of a group": {world.ByPlan, "", withoutB, "a", unchanged, refusedForMisses},
		"a group vanishes":       {world.ByPlan, "", world.FirstPrices + "b,2026-04-02,basic,3\n", "a", unchanged, refusedForGroups},
		"in its own partition":   {byPartition, "", world.FirstPrices + "a,2026-04-02,max,2\n", "a", unchanged, refusedForGroups},
		"where loses a group":    {world.ByPlan, onlyKnown, withoutB, "a", unchanged, refusedForGroups},
		"where loses all groups": {world.ByPlan, onlyKnown, withoutBoth + "c,2026-01-01,max,5\n", "c", unchanged, refusedForGroups},

		// Without an edit of the day's rows, it is the late record that has no price, and the revision says so.
		"an unknown customer after an edit of the open day": {
			"group_by: id", "", world.FirstPrices + "c,2026-04-03,pro,5\n", "d",
			[]string{"a: 2 lookup-misses", "b: 3 lookup-misses", "d: 0 lookup-misses"}, "",
		},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			d := &program.PricedDays{Settings: c.settings, Where: c.where, Since: ", since: from"}
			d.Begin(t)
			// The edit has its own run, so that only the checkpoint can tell the next one about it.
			d.RunWithRows(c.rows)
			d.Use(c.late, 2)
			log := d.RunWithRows(c.rows)
			d.WantBills(c.want...)
			if c.refusal == "" {
				d.WantNoLog(log, "not revised")
			} else {
				d.WantLog(log, "revision-skipped", c.refusal, "from 2026-04-02T00:00:00Z to 2026-04-03T00:00:00Z")
			}
		}))
	}
}

// Pruning adds no warning to a window that has one already, and would replace every bill with 0.
func TestPrunedTableDoesNotReviseAWindowWithMisses(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		d := &program.PricedDays{Settings: "group_by: id", Since: ", since: from"}
		d.Begin(t)
		d.Use("z", 2)
		d.RunWithRows(world.FirstPrices)

		d.Use("a", 2)
		d.WantLog(d.RunWithRows("a,2026-04-03,basic,2\nb,2026-04-03,pro,3\n"), "revision-skipped", "before the table's first row")
		d.WantBills("a: 2 lookup-misses", "b: 3 lookup-misses", "z: 0 lookup-misses")
	})
}

func TestGroupThatShrinksAfterAnEditIsNotRevised(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		d := &program.PricedDays{Settings: world.ByPlan, Since: ", since: from"}
		d.Begin(t)
		d.Use("c", 2)
		d.RunWithRows(world.FirstPrices + "c,2026-01-01,pro,5\n")
		d.WantBills("basic: 2", "pro: 8")

		moved := world.FirstPrices + "c,2026-01-01,basic,5\n"
		d.Use("a", 2)
		d.WantLog(d.RunWithRows(moved), refusedForGroups, "--overwrite --withdraw")
		d.WantBills("basic: 2", "pro: 8")
	})
}

// A window that has no record any more yields no result that could be compared with the old ones.
func TestWindowThatAnEditEmptiesIsReported(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		d := &program.PricedDays{Settings: world.ByPlan, Where: ", where: c.price > 0", Since: ", since: from"}
		d.Begin(t)
		d.Use("a", 1)
		d.Use("a", 4)
		d.Use("b", 4)
		d.RunWithRows(world.FirstPrices)
		d.Use("a", 1)
		d.Use("a", 3)
		log := d.RunWithRows(world.FirstPrices + "a,2026-04-02,basic,0\nb,2026-04-02,pro,0\na,2026-04-03,basic,2\nb,2026-04-03,pro,3\n")
		d.WantLog(log, refusedForGroups, "from 2026-04-02T00:00:00Z to 2026-04-03T00:00:00Z")
		d.WantBills("basic: 2", "pro: 3")
	})
}

func TestRevisionsResumeAfterTheAdvisedBackfill(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		d := &program.PricedDays{Settings: world.ByPlan, Since: ", since: from"}
		d.Begin(t)
		moved := world.FirstPrices + "b,2026-04-02,basic,3\n"
		d.Use("a", 2)
		d.WantLog(d.RunWithRows(moved), refusedForGroups)

		request := backfill.Request{From: world.OnApril(2, 0), To: world.OnApril(2, 0).Add(24 * time.Hour), Mode: backfill.Overwrite, Withdraw: true}
		program.MustBackfill(d.World, d.SpecWithRows(moved), request)
		d.WantBills("basic: 7")
		d.Use("b", 2)
		d.WantNoLog(d.RunWithRows(moved), "not revised")
		d.WantBills("basic: 10")
	})
}

func TestRevisionClearsMissesAfterAnEdit(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		d := &program.PricedDays{Settings: "group_by: id", Since: ", since: from"}
		d.Begin(t)
		d.Use("c", 2)
		d.Use("d", 2)
		d.RunWithRows(world.FirstPrices)

		d.Use("a", 2)
		d.RunWithRows(world.FirstPrices + "c,2026-01-01,pro,5\n")
		d.WantBills("a: 4 lookup-misses", "b: 3 lookup-misses", "c: 5 lookup-misses", "d: 0 lookup-misses")
		d.Use("a", 2)
		d.RunWithRows(world.FirstPrices + "c,2026-01-01,pro,5\nd,2026-01-01,pro,1\n")
		d.WantBills("a: 6", "b: 3", "c: 5", "d: 1")
	})
}

func TestRevisionsAfterEditsOfATableWithoutSince(t *testing.T) {
	for name, c := range map[string]struct {
		rows string
		want string
		says string
	}{
		"a new customer":   {world.FirstPrices + "c,2026-01-01,pro,5\n", "basic: 2", "since column"},
		"another spelling": {"a,2026-01-01,basic,2.00\nb,2026-01-01,pro,$3\n", "basic: 4", "Revised windows"},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			d := &program.PricedDays{Settings: world.ByPlan}
			d.Begin(t)
			d.Use("a", 2)
			d.WantLog(d.RunWithRows(c.rows), c.says)
			d.WantBills(c.want, "pro: 3")
		}))
	}
}

// The group gold looks missing, but its records have counted in basic.
func TestOnlyMissingDoesNotAddAGroupThatTheTableHasRenamed(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		d := &program.PricedDays{Settings: world.ByPlan}
		d.Begin(t)
		moved := d.SpecWithRows(strings.Replace(world.FirstPrices, "basic", "gold", 1))
		d.WantLog(program.MustBackfill(d.World, moved, backfill.Request{Mode: backfill.OnlyMissing}), "twice")
		d.WantBills("basic: 2", "pro: 3")
	})
}

// April could be computed again with the new price, but only its snapshot still knows the first record of 31 March.
func TestEditOfATableKeepsTheRowsOfUnique(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		d := &program.PricedDays{World: world.New(t, 1, map[string]int32{"t1": 1}), Settings: "group_by: id", Where: ", unique: {by: n, within: 2d}"}
		monthly := strings.NewReplacer("window: 1d", "window: 1mo", ", updates: {revise: 90d}", "")
		put := func(n int, at time.Time) { d.PutTexts("t1", 0, at, fmt.Sprintf(`{"id":"a","x":1,"n":%d}`, n)) }
		put(1, world.OnApril(0, 6))
		put(2, world.OnApril(0, 7))
		put(3, world.OnApril(1, 6))
		program.MustRun(d.World, monthly.Replace(d.SpecWithRows(world.FirstPrices)), program.KeepOpen)
		d.DeleteBefore("t1", 1)
		put(1, world.OnApril(1, 7))
		program.MustRun(d.World, monthly.Replace(d.SpecWithRows(strings.Replace(world.FirstPrices, "basic,2", "basic,5", 1))))
		d.WantCounts("out", 2, 1)
	})
}
