package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/command/explain"
	"github.com/aggrun/aggrun/spec"
)

func TestEndToEndExplainArrays(t *testing.T) {
	s := newExplainStage(t, `source: {topics: MY-in, format: json, fields: [x, "*[:]", "w[:]", "w[*]", "absent[:]"], map: {raw: force},
  exclude_fields: ["raw[0]"]}, group_by: [g], window: 10s, operations: [sum], min_sample_size: 2, small_sample: first_value`)
	s.send("in",
		`1 {"g":"a","w":[1,null,0.1],"raw":[9,8]}`,
		`2 {"g":"b","secret":[1]}`,
		`3 {"g":"a","x":5,"w":[3,null,0.2,7],"tags":["a"]}`,
		`4 {"g":"a","w":[]}`,
		`5 {"g":"a","w":["many"]}`)
	s.publish()
	s.want(0, "--for g=a", `g,absent[:],force[:],w[*],w[:],x 0,01,counted,a,,"[null,8]","[1,null,0.1]","[1,null,0.1]",
		2,03,counted,a,,,"[3,null,0.2,7]","[3,null,0.2,7]",5 3,04,counted,a,,,,, 4,05,bad,a,,,,,`,
		"sum_w_each [4,null,0.30000000000000004,7] [4,null,0.30000000000000004,7]", "sum_w_all 11.3 11.3", samePublished,
		"min_sample_size (2) in force_each[1], w_each[3], x, so")
	s.want(0, "--for g=b --format json", `{"$topic":"in","$partition":0,"$offset":1,"$time":"02","$outcome":"counted","g":"b",`+
		`"absent[:]":null,"secret[:]":[1],"w[*]":null,"w[:]":null,"x":null}`)
}

// These two ids have the same double, and count_distinct tells them apart.
func TestEndToEndExplainLongElements(t *testing.T) {
	s := newExplainStage(t, `source: {topics: MY-in, format: json, fields: ["ids[*]"]}, window: 10s, operations: [count_distinct]`)
	s.send("in", `1 {"ids":[9007199254740992,9007199254740993]}`)
	s.publish()
	s.want(0, "", `ids[*] 0,01,counted,"[9007199254740992,9007199254740993]"`, "count_distinct_ids_all 2 2")
}

func TestExplainAbbreviatesArraysOnlyInTerminals(t *testing.T) {
	long := "[0.30000000000000004,null" + strings.Repeat(",1234567", 3000) + "]"
	const short = "[0.30000000000000004, null, … 3,000 more]"
	f := func(selected string, inTerminal bool, column, field, want string) {
		t.Helper()
		p := &spec.Pipeline{Sources: []spec.Source{{Fields: []string{selected}}}, Aggregates: []spec.Named{{Name: "list_each"}}}
		var out strings.Builder
		rows := newRowPrinter(&out, "table", shortenerOf(p, inTerminal))
		if err := rows.print([]string{column}, []any{json.RawMessage(long)}); err != nil || rows.flush() != nil {
			t.Fatal(err)
		}
		fields := []explain.Field{{Name: field, Recomputed: []byte(long), Published: []byte(long)}}
		printExplained(&out, explain.Report{Results: []explain.Result{{Fields: fields}}}, shortenerOf(p, inTerminal))
		if strings.Count(out.String(), want) != 3 {
			t.Errorf("want %.60s three times in:\n%.500s", want, out.String())
		}
	}
	f("w[:]", false, "w[:]", "max_w_each", long)
	f("w[:]", true, "w[:]", "max_w_each", short)
	f("w[:]", true, "list_each", "list_each", long)
	f("x", true, "w[*]", "list", long)
}
