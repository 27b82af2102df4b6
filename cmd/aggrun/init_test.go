package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/embedded"
)

// initCase is a topic of 60 records, and what aggrun init prints for it.
type initCase struct {
	topic   string
	every   time.Duration // between records; 0: a second
	age     time.Duration // of the last one
	setting string        // of the topic, as NAME=VALUE
	// values are used in turn. <i> is the number of the record, <g> that modulo 3, <x> a fraction that goes up and down, and
	// <s>, <ms>, <ns>, <iso>, <clf> and <syslog> are its time.
	values  []string
	want    []string // parts of the spec
	refusal string   // part of the error, if there is no spec
}

// longName is too long for a table or a column in PostgreSQL.
var longName = strings.Repeat("long", 17)

var initCases = []initCase{
	{
		topic: "expected", values: []string{`{"a b":<x>,"in":<x>,"c":{"d-e":"<x>"},"rare":<x>}`, `{"a b":<x>,"in":<x>,"c":{"d-e":<x>}}`},
		want: []string{`expect: ["$record[\"a b\"] != nil", "$record.in != nil", "c[\"d-e\"] != nil"]`},
	},
	{
		topic:  "wells",
		values: []string{`{"dev":"w<g>","sensorId":<g>,"seq":<i>,"ts":<ms>,"temp":"<x>","gps":{"speed":<x>},"acc":[1,<x>],"zip":"01234","bytes":15000000<i>}`},
		want:   []string{"format: json", "time: {field: ts, unit: ms}", `fields: [temp, gps.speed, "acc[:]", bytes]`, "increase(bytes)", "series: [sensorId]", "# group_by: dev", "(3 values)", "window: 1m"},
	},
	{
		topic: "9.Odd_Names",
		values: []string{
			`{"time stamp":"<iso>","PM2.5":<x>,"PM2_5":<x>,"t[C]":<x>,"on":<x>,"":<x>,"$key":<x>,"a\nb: c":<x>,"w[0:2]":<x>,"in":<x>,"my site":"s<g>"}`,
			`{"time stamp":"<iso>","in":"N/A","my site":"s<g>"}`,
		},
		want: []string{"topic-9-odd-names:", `time: "time stamp"`, `"t\\[C\\]"`, `"a\nb: c"`, "PM2_5: PM2_5_2", "number($record.in)", `# group_by: "my site"`},
	},
	{
		topic: "connect", every: time.Minute,
		values: []string{`{"schema":{"type":"struct","version":1},"payload":{"id":<i>,"level":<x>,"at":<ns>}}`},
		want:   []string{"within: payload\n", "time: {field: at, unit: ns}", "fields: [level]", "window: 15m"},
	},
	{
		topic: "debezium",
		values: []string{
			`{"before":null,"after":{"id":<g>,"level":<x>,"created":1600000000},"source":{"ts_ms":<ms>},"op":"u"}`,
			`{"before":{"id":<g>,"level":<x>},"after":null,"source":{"ts_ms":<ms>},"op":"d"}`, "",
			`{"before":null,"after":{"id":<g>,"level":<x>,"created":1700000000},"source":{"ts_ms":<ms>},"op":"u"}`,
		},
		want: []string{"within: after\n", "time: {field: $record.source.ts_ms, unit: ms}", "fields: [level]", `# where: '$record.op == "c"'`},
	},
	{
		topic: "orders",
		values: []string{
			`{"schema":{"type":"struct"},"payload":{"before":null,"after":{"id":<i>,"amount":<x>},"op":"c"}}`,
			`{"schema":{"type":"struct"},"payload":{"before":null,"after":{"id":<i>,"amount":<x>},"op":"u"}}`,
		},
		want: []string{"within: payload.after\n", `# where: '$record.payload.op == "c"'`},
	},
	{
		topic: "joins",
		values: []string{
			`{"end_device_ids":{"device_id":"d<g>"},"received_at":"<iso>","uplink_message":{"f_cnt":<i>,"decoded_payload":{"t":<x>}}}`,
			`{"end_device_ids":{"device_id":"d<g>"},"received_at":"<iso>","join_accept":{}}`,
		},
		want: []string{"time: received_at", "fields: [uplink_message.decoded_payload.t]", "# group_by: end_device_ids.device_id"},
	},
	{topic: "string", values: []string{`{"qos":0,"payload":"{\"t\":<x>}"}`}, want: []string{"within: payload\n", "fields: [t]", "window: 10s"}},
	{topic: "quantities", values: []string{`[{"name":"a","value":<x>},{"name":"b","value":2}]`}, want: []string{"  group_by: [name]"}},
	{
		topic:  "gateways",
		values: []string{`{"rssi":-<x>,"devices":[{"id":"d<g>","readings":[{"at":<ms>,"value":<x>},{"at":<ms>,"value":2}]}]}`},
		want:   []string{"within: devices.readings", "time: {field: at, unit: ms}", "fields: [value]"},
	},
	{
		topic: "meters", values: []string{`{"meter":"m<g>","ts":<ms>,"kwh":1<g>0<i>.5,"watts":<x>,"fw":1.2,"phases":3}`},
		want: []string{"fields: [watts]", "series: [meter]", `increase_kwh: "increase(kwh)"`},
	},
	{topic: "wraps", every: time.Minute, values: wrapping(), want: []string{`increase_octets: "increase(wrapping(octets, 4294967296))"`}},
	{
		topic: "columns-" + longName,
		values: []string{`{"xmin":"a<g>","aggrun_id":"b<g>","` + longName + `":"c<g>","zone":"d<g>","` + longName + `_a":<i>,"` +
			longName + `_b":<i>,"` + longName + `_c":[<x>` + strings.Repeat(",1", 20) + `]}`},
		want: []string{"# group_by: zone", "increase_long"},
	},
	{topic: "bare", values: []string{"<x>"}, want: []string{"fields: [value]"}},
	{topic: "gaps", values: []string{"<x>\n", "<x>\n", "unavailable"}, want: []string{"format: text", "reading: number(value)"}},
	{
		topic: "access",
		values: []string{
			`2001:db8::<g> - - [<clf>] "GET /users/<i> HTTP/1.1" 200 <i> "-" "curl/8.5"` + "\n", `192.0.2.1 - - [<clf>] "\x16\x03" 400 - "-" "-"`,
		},
		want: []string{"format: text", "time: at", "group_by: status", "sum(bytes)"},
	},
	{topic: "rfc3164", values: []string{"<38><syslog> web-<g> sshd[<i>]: bye", "<syslog> db cron: ran", "<30>1 <iso> db app - - - up"}, want: []string{"time: at", "group_by: host"}},
	{topic: "rfc5424", values: []string{"<165>1 <iso> web-<g> app 7 - - started"}, want: []string{"time: at", "group_by: host"}},
	{topic: "logfmt", values: []string{"ts=<iso> level=info bytes=<x> took=<i>ms value=<x>"}, want: []string{"  time: at", "group_by: level", "max(took_seconds)"}},
	{
		topic: "filebeat", values: []string{`{"host":{"name":"a"},"log":{"offset":<i>00},"message":"<syslog> web-<g> sshd[<i>]: bye"}`},
		want: []string{"format: json", "  time: at", "group_by: host"},
	},
	{
		topic: "docker", values: []string{`{"log":"::1 - - [<clf>] \"GET / HTTP/1.1\" 200 <i>\n","stream":"stdout","time":"<iso>"}`},
		want: []string{"format: json", "  time: at", "group_by: status"},
	},
	{topic: "mongodb", values: []string{`{"t":{"$date":"<iso>"},"millis":<x>}`}, want: []string{"  time: event_at"}},
	{topic: "prose", values: []string{"[INFO] job <i> is done", "GET status=200", "all is well"}, want: []string{"format: text", "no known layout"}},
	{topic: "waves", values: []string{`{"w":[<x>` + strings.Repeat(",1", 20) + `]}`}, want: []string{`fields: ["w[:]"]`}},
	{topic: "logs", values: []string{`{"message":"line <i>"}`}, want: []string{"count() / window_size()"}},
	{
		topic: "history", every: time.Hour, age: 400 * 24 * time.Hour, setting: "retention.ms=3600000",
		values: []string{`{"timestamp":<s>,"v":<x>}`},
		want:   []string{"window: 5m"},
	},
	{topic: "old", age: 400 * 24 * time.Hour, values: []string{`{"timestamp":<s>,"v":<x>}`}, want: []string{"time: start"}},
	{topic: "ahead", age: -24 * time.Hour, values: []string{`{"ts":<s>,"v":<x>}`}, want: []string{"out of order: ts.", "fields: [v]"}},
	{topic: "compacted", setting: "cleanup.policy=compact", values: []string{`{"v":1}`}, refusal: "is compacted"},
	{topic: "binary", values: []string{"\x08\x1b[2J"}, refusal: `one begins with "\b\x1b[2J"`},
	{topic: "tombstones", values: []string{""}, refusal: "are all tombstones"},
	{topic: "foreign", values: []string{"\x00\x00\x00\x01\x00abc"}, refusal: "does not know schema id 256"},
}

// wrapping returns the records of a counter of 32 bits that wraps three times.
func wrapping() (values []string) {
	for i := range uint32(60) {
		values = append(values, fmt.Sprintf(`{"ts":<ms>,"octets":%d}`, 4_000_000_000+i*170_000_000))
	}
	return values
}

var offered = regexp.MustCompile(`# ((where|unique|group_by|types|export|databases): )`)

// TestInit checks the guesses, and that each spec passes plan --strict, also with the groups that it offers. With
// all of its offers, it must have a table to export to.
func TestInit(t *testing.T) {
	t.Parallel()
	c, err := embedded.Start(embedded.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	flags := []string{"--brokers", strings.Join(c.Brokers(), ","), "--source-registry", c.SourceRegistry()}
	for _, tc := range initCases {
		if !testsize.Plays(tc.topic, 8) {
			continue
		}
		t.Run(tc.topic, func(t *testing.T) {
			tc.fill(t, client)
			o := completed(t, append([]string{"init", tc.topic}, flags...)...)
			if refused := tc.refusal != ""; refused != (o.code != 0) || refused != (o.stderr != "") || !strings.Contains(o.stderr, tc.refusal) {
				t.Fatalf("%s%s", o.stdout, o.stderr)
			} else if refused {
				return
			}
			for _, part := range tc.want {
				if !strings.Contains(o.stdout, part) {
					t.Errorf("want %s in:\n%s", part, o.stdout)
				}
			}
			path := filepath.Join(t.TempDir(), "spec.yaml")
			if err := os.WriteFile(path, []byte(strings.Replace(o.stdout, "# group_by:", "group_by:", 1)), 0o600); err != nil {
				t.Fatal(err)
			}
			if plan := completed(t, append([]string{"plan", "--strict", "-f", path}, flags...)...); plan.code != 0 {
				t.Errorf("%s%s%s", o.stdout, plan.stdout, plan.stderr)
			}
			if err := os.WriteFile(path, []byte(offered.ReplaceAllString(o.stdout, "$1")), 0o600); err != nil {
				t.Fatal(err)
			}
			if tables := completed(t, append([]string{"schema", "tables", "-f", path}, flags...)...); !strings.Contains(tables.stdout, "CREATE TABLE") {
				t.Errorf("%s%s%s", o.stdout, tables.stdout, tables.stderr)
			}
		})
	}
}

func (tc initCase) fill(t *testing.T, client *kgo.Client) {
	t.Helper()
	settings := map[string]*string{}
	if name, value, ok := strings.Cut(tc.setting, "="); ok {
		settings[name] = &value
	}
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, settings, tc.topic); err != nil {
		t.Fatal(err)
	}
	const n = 60
	var records []*kgo.Record
	now := time.Now()
	for i := range n {
		at := now.Add(-tc.age - time.Duration(n-i)*max(tc.every, time.Second))
		r := &kgo.Record{Topic: tc.topic, Key: []byte("k"), Timestamp: now.Add(-time.Duration(n-i) * time.Second)}
		if value := tc.values[i%len(tc.values)]; value != "" {
			r.Value = []byte(strings.NewReplacer(
				"<i>", fmt.Sprint(10+i), "<g>", fmt.Sprint(i%3), "<x>", fmt.Sprint(float64(i*7%30)+0.5),
				"<clf>", at.Format("02/Jan/2006:15:04:05 -0700"), "<syslog>", at.UTC().Format(time.Stamp), "<iso>", at.Format(time.RFC3339),
				"<s>", fmt.Sprint(at.Unix()), "<ms>", fmt.Sprint(at.UnixMilli()), "<ns>", fmt.Sprint(at.UnixNano()),
			).Replace(value))
		}
		records = append(records, r)
	}
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// completed runs a command to its end, in an empty environment.
func completed(t *testing.T, args ...string) outcome {
	var out, err buffer
	code := execute(t.Context(), args, streams{out: &out, err: &err, env: unset})
	return outcome{code, out.String(), err.String()}
}
