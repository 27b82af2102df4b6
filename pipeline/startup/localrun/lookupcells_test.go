package localrun

import (
	"fmt"
	"strings"
	"testing"
)

// A cell either counts as what its author meant, or is refused with advice.
func TestLookupCellsAreNotMisread(t *testing.T) {
	f := func(table, source, rest, want string) {
		t.Helper()
		plan, err := compileLookup(t, source, rest, table)
		if err != nil {
			if advice, refused := strings.CutPrefix(want, "error: "); !refused || !strings.Contains(err.Error(), advice) {
				t.Errorf("%s, %s:\ngot  %v\nwant %s", table, rest, err, want)
			}
			return
		}
		results, _ := joined(t, plan, []string{`{"id":7,"x":1.5,"on":true,"s":"1,5"}`, `{"id":8,"x":1000,"on":false,"s":"1.2.26"}`})
		if got := strings.Join(results, "; "); got != want {
			t.Errorf("%s, %s:\ngot  %s\nwant %s", table, rest, got, want)
		}
	}
	byID := keyedBy("id")
	of := func(expression string) string { return fmt.Sprintf("aggregates: {a: '%s'}", expression) }

	const german = "id;v|7;1,5|8;1.000"
	f(german, byID, of(`sum(number(m.v ?? "0"))`), "2 1001.5")
	f(german, byID, of("sum(number(trim(m.v)))"), "2 1001.5")
	f(german, byID, of("sum(number(m.v ?? s))"), "2 1001.5")
	f(german, byID+"derive: {v: trim(m.v)}", of("sum(number(v))"), "2 1001.5")
	f("id,v|7,45000|8,01067", byID, of(`count_if(m.v >= "05000")`), "2 1")
	f("id,v|7,46053", byID, of(`count_if(m.v >= "2026-01-01")`), "error: count of days")

	const needsNumber = "error: number(m.v)"
	f(german, byID, of("count_if(x == m.v)"), needsNumber)
	f(german, byID+"derive: {v: 'm.v ?? 0'}, where: x != v", count, needsNumber)
	f(german, byID, of("number(last(m.v))"), needsNumber)
	f(german, byID, of("last(m.v) > last(x)"), needsNumber)
	f(german, byID, "having: a > 1, "+of("last(m.v)"), needsNumber)
	f(german, byID, "group_by: m.v, top: {n: 1, by: m.v}, "+count, needsNumber)
	f(german, byID, of("count_if(x == number(m.v))"), "2 2")
	f(german, byID, of("count_if(s == trim(m.v))"), "2 1")
	f(german, byID, "having: a > 1, "+of("last(number(m.v))"), "2 1000")
	f(german, byID, `having: a != "", `+of("last(m.v)"), `2 "1.000"`)
	f("id,v|7,1.50|8,1.2.26", byID, of("count_if(x == m.v || s == m.v)"), "2 2")
	f("id,v|7,31.01.2026", byID, of("count_if(s == m.v)"), "error: 2026-01-31")
	f("id,v|7,True|8,False", byID, of("count_if(on == m.v)"), "error: (m.v == true)")
	f("id,v|7,True|8,False", byID, of("count_if(on == (m.v == true))"), "2 2")
	f("id,v|7,yes|8,no", byID, "group_by: m.v, having: m.v, "+count, "error: (m.v == true)")
	f("id,v|7,True|8,False", byID, "group_by: m.v, having: m.v, "+count, `["True"] 1 1`)

	valid := of("count_if($time < m.v)")
	for _, cell := range []string{"1767139200000", "20260131", "46053"} {
		f("id,v|7,"+cell, byID, valid, "error: with $time")
	}
	f("id,v|7,1867139200|8,0", byID, valid, "2 1")
	f("id,v|7,infinity|8,2025-01-01|9,infinity|10,NaT", byID, valid, "2 1")
	f("id,v|7,12/31/99", byID, valid, "error: four digits")

	sum := of("sum(m.v)")
	for _, cell := range []string{"NA", "NaT", "-infinity", "0000-01-01", "2026", "2026-01", "1767225600.0"} {
		f("id,v,from|7,1,"+cell+"|7,2,2026-01-02", "lookup: {m: {file: 0.csv, key: id, since: from}}", sum, "2 1")
	}
	f("id;v|7,0;1|8,00;2", byID, sum, "2 3")
	f("id,v|7, $-   |8, $(0.30)", byID, sum, "2 -0.3")
	f(`id,v|7,"$1,000"|8,$500`, byID, sum, "2 1500")
	f("id,v|7,19%|8,0", byID, sum, "2 0.19")
	f("id,v|7,19%|8,7", byID, sum, "error: no percent sign")
	f("id;v|7;1,50 zł|8;1.000 zł", byID, of(`sum(number(m.v ?? "0"))`), "2 1001.5")
	f("id,v|7,1.990 zł", byID, sum, "error: could mean 1.990 or 1990")
	// These have started since before percentages and currencies were numbers.
	f("id,v|7,19%|8,CHF 1.200", byID, of("count_if(s == m.v)"), "2 0")
	f("id,v|7,CHF 1.200", byID, of(`count_if(m.v >= "C")`), "2 1")

	// Rows with the same key have to agree only in the values that the spec reads.
	const repeated = "id,v,note|7,1.5,a|8,2,b|7,1.50,c|7,$1.5,"
	f(repeated, byID, sum, "2 3.5")
	f(repeated, byID, "group_by: m.v, "+count, `error: line 2 and line 4, where column v has "1.5" and "1.50"`)
	f(repeated, byID+`where: m.note != "x"`, sum, "error: where column note")
	f("id,v|7,1|7,", byID, sum, `error: has "1" and ""`)
	const since = "lookup: {m: {file: 0.csv, key: id, since: from}}"
	f("id,v,from|7,9,2020|7,1,2026|8,2,2025|7,1,2026-01-01|7,9,2027|8,2,2025.0", since, sum, "2 3")
	f("id,v|7,2025", byID, valid, "2 0")
	f("id,v|7,#N/A|8,2", byID, of("count_if(m.v != nil)"), "2 1")
	f("id,note,v,id,note|7,a,1,7,b", byID, sum, "2 1")
	f("ID,v,ID|7,1,", "lookup: {m: {file: 0.csv, key: {id_1: id}}}", sum, "2 1")
	f("id,v,v|7,1,2", byID, sum, "error: v_1, v_2")
}

// A key changes which fields have operations only if it would have had them.
func TestAddedLookupKeepsTheFields(t *testing.T) {
	f := func(fields, rest string, wantSame bool) {
		t.Helper()
		hash := func(source string) uint32 {
			plan, err := compileLookup(t, source, "series: s, aggregates: {a: increase(x)}, "+rest)
			if err != nil {
				t.Fatal(err)
			}
			return plan.Identity("a").Fields
		}
		if same := hash(fields) == hash(keyedBy("id")+fields); same != wantSame {
			t.Errorf("%s, %s: the fields are the same: %v", fields, rest, same)
		}
	}
	f("", "", true)
	f("fields: x", "operations: sum", true)
	f("", "operations: sum", false)
}
