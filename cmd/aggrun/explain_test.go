package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// explainStage has one pipeline. Times are seconds after backfillEpoch, and all topics have one partition.
type explainStage struct {
	*stage
	path string
	code int
}

// differing expects that the rows do not give the published result.
func (s explainStage) differing() explainStage {
	s.code = 2
	return s
}

// timedJSON are the settings of a source whose rows have their second in t.
const timedJSON = "format: json, derive: {at: t + 1704067200}, time: at"

func newExplainStage(t *testing.T, settings string, topics ...string) explainStage {
	s := newStage(t)
	for _, topic := range append(topics, "in") {
		s.CreateTopic(t, topic, 1)
	}
	if !strings.Contains(settings, "sink:") {
		settings += ", sink: {topic: MY-out, config: {retention.ms: -1}}"
	}
	return explainStage{stage: s, path: s.spec("pipelines: {MY-p: {" + settings + "}}")}
}

// send writes records, each given as its timestamp and its value.
func (s explainStage) send(topic string, lines ...string) {
	var all []*kgo.Record
	for _, line := range lines {
		second, value, _ := strings.Cut(line, " ")
		after, _ := time.ParseDuration(second + "s")
		all = append(all, &kgo.Record{Topic: s.Prefix + topic, Timestamp: backfillEpoch.Add(after), Value: []byte(value)})
	}
	s.produce(all...)
}

func (s explainStage) publish() { s.must("run", "-f", s.path, "--until-end", "--close-open") }

func (s explainStage) table(text string) {
	if err := os.WriteFile(filepath.Join(filepath.Dir(s.path), "table.csv"), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// want checks the CSV from the column $offset on, with spaces between its lines, and some texts on standard error. Without
// rows, the command has to fail, and with rows its exit code has to be s.code.
func (s explainStage) want(second int, flags, rows string, said ...string) outcome {
	s.t.Helper()
	at := backfillEpoch.Add(time.Duration(second) * time.Second).Format(time.RFC3339)
	o := s.run(append([]string{"explain", "-f", s.path, "--format", "csv", "--at", at}, strings.Fields(strings.ReplaceAll(flags, "MY-", s.Prefix))...)...)
	short := strings.NewReplacer("$topic,$partition,$offset,$time,$outcome,", "", s.Prefix+"in,0,", "", s.Prefix, "", "2024-01-01T00:00:", "", "Z", "")
	got := strings.Join(strings.Fields(short.Replace(o.stdout)), " ")
	if rows == "" {
		s.code = 1
	}
	if got != strings.Join(strings.Fields(rows), " ") || o.code != s.code {
		s.t.Errorf("at %d %s: exit code %d\n got %s\nwant %s\n%s", second, flags, o.code, got, rows, o.stderr)
	}
	for _, text := range said {
		if !strings.Contains(strings.Join(strings.Fields(short.Replace(o.stderr)), " "), text) {
			s.t.Errorf("at %d %s: want %q in:\n%s", second, flags, text, o.stderr)
		}
	}
	return o
}

const samePublished = "The published result is the same."

func TestEndToEndExplainOutcomes(t *testing.T) {
	s := newExplainStage(t, `source: {topics: MY-in, format: json, where: ok, unique: id, lookup: {plan: {file: table.csv, key: g}},
  derive: {cost: x * plan.price}}, group_by: [g], window: 10s, aggregates: {total: sum(cost)}`)
	s.table("g,price\na,-0.5\nsecret,3\n")
	s.send("in",
		`0 {"g":"a","ok":true,"id":0,"x":"many"}`,
		`1 {"g":"a","ok":true,"id":9007199254740993,"x":0.30000000000000004}`,
		`2 {"g":"secret","ok":true,"id":2,"x":1}`,
		`3 {"g":"a","ok":true,"id":2,"x":4}`,
		`4 {"g":"a","ok":false,"id":3,"x":6}`,
		`5 {"g":"secret"`,
		`6 {"g":"secret","ok":true,"id":4,"x":"secret"}`,
		`7 [{"g":"secret","ok":true,"id":5,"x":1},{"g":"a","ok":true,"id":"=1+1","x":8}]`,
		`8 {"g":"a","ok":false,"id":6,"x":"many"}`,
		`10 {"g":"a","ok":true,"id":7,"x":2}`)
	s.publish()
	const rows = `x,g,ok,id,plan.price,cost 1,01,counted,0.30000000000000004,a,true,9007199254740993,-0.5,-0.15000000000000002
		3,03,duplicate,4,a,true,2,-0.5,-2 4,04,filtered,6,a,false,3,-0.5,-3 7,07,counted,8,a,true,'=1+1,-0.5,-4
		8,08,filtered,,a,false,,, %s 0,00,bad,,a,,,,`
	o := s.want(9, "--for g=a", fmt.Sprintf(rows, ""), "total -4.15 -4.15", samePublished, "in/0/0 is a bad record: ", "in/0/5 is a bad record whose group")
	if strings.Contains(o.stderr, "secret") || strings.Contains(o.stderr, "in/0/6") {
		t.Errorf("another group shows in:\n%s", o.stderr)
	}
	s.want(0, "--for g=null", "", "no rows for g=null in the window from 00 to 10") // The row at offset 8 seems to have that group.
	s.want(30, "", "", "no rows in the window from 30 to 40")
	s.want(0, "--group MY-other", "", "Check that --group")

	s.send("in", `9 {"g":"a","ok":true,"id":8,"x":2}`, `21 {"g":"a","ok":true,"id":9,"x":2}`)
	s.differing().want(0, "--for g=a", fmt.Sprintf(rows, "10,09,counted,2,a,true,8,-0.5,-1"), "published with 2 records, and the source has 3")
	s.want(20, "--format json", `{"$topic":"in","$partition":0,"$offset":11,"$time":"21","$outcome":"counted","x":2,"g":"a","ok":true,`+
		`"id":9,"plan.price":-0.5,"cost":-1}`, "still open")
	s.want(10, "--format table", `$topic $partition $offset $time $outcome x g ok id plan.price cost in 0 9 10 counted 2 a true 7 -0.5 -1
		Rows of the window from 10 to 20: 1 counted out g="a" recomputed published count 1 1 total -1 -1 `+samePublished)

	removed := kadm.Offsets{}
	removed.AddOffset(s.Prefix+"in", 0, 9, -1)
	if _, err := s.admin.DeleteRecords(s.context(), removed); err != nil {
		t.Fatal(err)
	}
	s.want(0, "", "", "may have expired", "--complete-from")
	s.want(0, "--complete-from earliest --for g=secret", "", "published with 2 records, and the source does not yield it")
}

func TestEndToEndExplainLeftOutResults(t *testing.T) {
	s := newExplainStage(t, `source: {topics: MY-in, format: json}, group_by: [g], window: {size: 20s, advance: 10s}, max_groups: 2,
  operations: [max], min_sample_size: 2, small_sample: first_value, top: {n: 1, by: max_x, rank: place}`)
	s.send("in", `11 {"g":1,"x":1}`, `12 {"g":"1","x":5,"own":1}`, `13 {"g":"c","x":9,"secret":1}`, `21 {"g":1,"x":2,"y":7}`)
	s.publish()
	s.want(10, "--for g=1", "g,x,y 0,11,counted,1,1, 3,21,counted,1,2,7", "left out by top (1 by max_x)", "min_sample_size (2) in y,", "in double quotes")
	s.want(0, `--for g="1"`, "g,own,x 1,12,counted,1,1,5", "place 1 1", samePublished)
	s.want(0, "--for g=c", "g,secret,x 2,13,bad,c,1,9")
}

func TestEndToEndExplainKeepsTypesApart(t *testing.T) {
	s := newExplainStage(t, `source: {topics: MY-in, format: json, where: x > 0}, group_by: [g], window: 10s, aggregates: {total: sum(x)}`)
	s.send("in", `1 {"g":"1","x":1}`, `2 {"g":1,"x":-1}`)
	s.publish()
	s.want(0, "--for g=1", "x,g 0,01,counted,1,1")
}

func TestEndToEndSecureExplain(t *testing.T) {
	secure := newSecured(t)
	secure.CreateTopic(t, "in", 1)
	s := explainStage{stage: secure.stage, path: secure.spec(`pipelines: {MY-p: {source: {topics: MY-in, format: json}, window: 10s,
  aggregates: {used: increase(x)}, sink: {topic: MY-out, config: {retention.ms: -1}}}}`)}
	s.send("in", `1 {"x":1}`, `11 {"x":3}`, `12 {"x":"many"}`)
	s.publish()
	secure.grant(s.printedACLs(s.path, "--for", "explain")...)
	s.stage = secure.login(nil)
	s.want(10, "", "x 0,01,baseline,1 1,11,counted,3 2,12,bad,", samePublished)
}

func TestEndToEndExplainSessions(t *testing.T) {
	s := newExplainStage(t, `source: {topics: MY-in, format: json}, group_by: [g], window: {session: 5s}, aggregates: {total: sum(x)},
  having: total > 3`)
	s.send("in", `1 {"g":"a","x":1}`, `2 {"g":"b","x":1}`, `4 {"g":"b","x":1}`, `5 {"g":"a","x":3}`, `20 {"g":"a","x":9}`)
	s.publish()
	s.want(3, "", "", "fits 2 windows", "01 to 05 (4s) 02 to 04 (2s)")
	s.want(5, "", "x,g 0,01,counted,1,a 3,05,counted,3,a", samePublished)
	s.want(2, "", "x,g 1,02,counted,1,b 2,04,counted,1,b", "left out by having (total > 3)")
	s.want(10, "--for g=a", "", "no session at 10 has rows for g=a")
	s.send("in", `7 {"g":"a","x":2}`)
	s.differing().want(3, "--for g=a", "x,g 0,01,counted,1,a 3,05,counted,3,a 5,07,counted,2,a", "from 01 to 05 was published with 2 records")
	s.send("in", `22 {"g":"a","x":"many"}`)
	s.want(20, "", "x,g 4,20,counted,9,a 6,22,bad,,a", "Only its warnings differ")
}

func TestEndToEndExplainSpans(t *testing.T) {
	s := newExplainStage(t, `source: {topics: MY-in, `+timedJSON+`}, group_by: [g], aggregates: {total: sum(x)},
  window: {from: {topic: MY-jobs, format: json}, start: s, end: e, keep: [job, g]}`, "jobs")
	s.send("jobs", `20 {"job":1,"g":"a","s":1704067200,"e":1704067210}`, `20 {"job":2,"g":"a","s":1704067200,"e":1704067205}`)
	s.send("in", `1 {"t":1,"g":"a","x":1}`, `9 [{"t":2,"g":"b","x":2},{"t":7,"g":"a","x":3},{"t":10,"g":"a","x":4}]`)
	s.publish()
	s.want(0, "", "", "fits 2 windows", "by its length")
	s.want(0, "--window 5s", "t,x,g 0,01,counted,1,1,a", samePublished)
	s.want(3, "--for job=1", "t,x,g 0,01,counted,1,1,a 1,07,counted,7,3,a", "total 4 4")
	s.want(3, "--for g=b", "", "no span at 03 has rows")
}

func TestEndToEndExplainBaselines(t *testing.T) {
	s := newExplainStage(t, `source: {topics: MY-in, format: json, lookup: {meter: {file: table.csv, key: d, since: from}}},
  group_by: [meter.site], series: [d], window: 10s, aggregates: {used: increase(x * 2), held: integral(y), other: sum(z)}`)
	s.table("d,from,site\nm,2023-01-01,A\nm,2024-01-01T00:00:15Z,B\n")
	s.send("in", `2 {"d":"m","x":2,"y":5}`, `4 {"d":"m","x":4}`, `3 {"d":"m","x":3}`, `12 {"d":"m","x":7,"y":1,"z":9}`, `16 {"d":"m","x":8,"y":1}`)
	s.publish()
	s.want(10, "--for meter.site=A", "d,x,y,z,meter.site 0,02,baseline,m,2,5,,A 1,04,baseline,m,4,,,A 3,12,counted,m,7,1,9,A 4,16,baseline,m,,,,", "used 6 6")
	s.want(10, "--for meter_site=B", "d,x,y,z,meter.site 3,12,baseline,m,7,,, 4,16,counted,m,8,1,,B", "used 2 2")
}

func TestEndToEndExplainGlitchBeforeTheWindow(t *testing.T) {
	s := newExplainStage(t, `source: {topics: MY-in, `+timedJSON+`}, window: 10s, aggregates: {used: "increase(x, 10)"}`)
	s.send("in", `1 {"t":1,"x":100}`, `5 {"t":5,"x":110}`, `9 {"t":9,"x":0}`, `11 {"t":11,"x":120}`, `12 {"t":"oops"}`)
	s.publish()
	s.want(10, "", "t,x 0,01,baseline,1,100 1,05,baseline,5,110 2,09,baseline,9,0 3,11,counted,11,120", "used 10 10", "whose time cannot be read")
}

func TestEndToEndExplainSeveralSources(t *testing.T) {
	s := newExplainStage(t, `sources: [{topics: MY-in, format: json, map: {qty: x}}, {topics: MY-lines, format: influx}],
  group_by: ["tags.*"], window: 10s, aggregates: {total: sum(x)}`, "lines")
	s.send("in", `1 {"tags":{"host":"a"},"qty":1}`)
	s.send("lines", "2 cpu,host=b x=2 1704067202000000000")
	s.publish()
	s.want(0, `--for tags.*={"host":"a"}`, `x,tags 0,01,counted,1,"{""host"":""a""}"`, samePublished)
	s.want(0, "--for tags.host=b", `x,tags lines,0,0,02,counted,2,"{""host"":""b""}"`, samePublished)
}

func TestEndToEndExplainRollupsAndStages(t *testing.T) {
	s := newExplainStage(t, `source: {topics: [MY-in, MY-more], format: json}, window: 10s, rollups: [1mo], aggregates: {total: "sum(x[*])"},
  sink: {topic: "{topic}-10s", partitions: 1, config: {retention.ms: -1}}},
  MY-q: {source: {topics: MY-in-10s, format: json}, window: 1m, aggregates: {peak: max(total)}, sink: {topic: MY-out, config: {retention.ms: -1}}`, "more")
	s.send("in", `1 {"x":[1,2]}`)
	s.send("more", `1 {"x":[9]}`)
	s.publish()
	s.send("in", `2 {"x":[4]}`)
	s.must(backfillArgs(s.path, 0, 10, "--only", s.Prefix+"p", "--overwrite")...)
	s.differing().want(50, "--only MY-p --window 1mo --for $topic=MY-in", `x[*] 0,01,counted,"[1,2]" 1,02,counted,[4]`, "total 7 3")
	s.want(0, "--only MY-p --for $topic=MY-more", "x[*] more,0,0,01,counted,[9]", "Use --window for the rollups: 1mo")
	s.differing().want(50, "--only MY-q", "total in-10s,0,2,05,counted,7", "peak 7 3", "differs in peak")
}
