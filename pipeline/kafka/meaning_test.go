package kafka_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// meaning is some records of one window, and the results that a user means by a spec.
type meaning struct {
	source, rest string // of the pipeline, as YAML in flow style
	json         []string
	avro         string // the fields of a schema, for values
	values       []world.Fields
	want         string // the results after their window_size
}

var meanings = map[string]meaning{
	"true or missing is true": {
		source: `where: 'job == "api" or app == "api"'`, rest: "operations: sum",
		json: []string{`{"job":"api","v":1}`, `{"app":"api","v":2}`, `{"job":"db","v":4}`}, want: `"count":2,"sum_v":3`,
	},
	"false and missing is false": {
		source: `where: 'not (v > 1 and test)'`, rest: "aggregates: {s: sum(v)}",
		json: []string{`{"v":1}`, `{"v":2}`, `{"v":4,"test":false}`}, want: `"count":2,"s":5`,
	},
	"a branch that is not taken does not count": {
		source: `fields: t, derive: {t: 'c != nil ? c : (f - 32) / 1.8'}`, rest: "operations: mean",
		json: []string{`{"c":"20"}`, `{"f":68}`}, want: `"count":2,"mean_t":20`,
	},
	"nil as a branch, and logic over aggregates": {
		rest: `aggregates: {m: 'mean(i == 110 ? x : nil)', any: 'max(gone) > 1 or max(x) > 1', ratio: '(sum(gone) / count(gone)) ?? -1'}`,
		json: []string{`{"i":110,"x":1}`, `{"i":111,"x":5}`, `{"x":7}`, `{"i":110,"x":2}`}, want: `"count":4,"m":1.5,"any":1,"ratio":-1`,
	},
	"a chosen string stays a string": {
		source: "derive: {dev: 'id ?? sn'}, exclude_fields: [id, sn]", rest: "group_by: dev, operations: mean",
		json: []string{`{"id":"0012"}`, `{"id":"12"}`, `{"id":12}`, `{"sn":"89000000000000000001"}`, `{"sn":89000000000000000002}`},
		want: `"count":1,"dev":"0012" "count":1,"dev":"12" "count":1,"dev":"89000000000000000001" "count":1,"dev":"89000000000000000002" "count":1,"dev":12`,
	},
	"beside a number too": {
		source: "derive: {same: id, dev: 'same ?? 0'}", rest: "group_by: dev, aggregates: {ids: 'count_distinct(id ?? 0)'}",
		json: []string{`{"id":"0012"}`, `{"id":"x"}`, `{}`, `{"id":0}`}, want: `"count":1,"dev":"0012","ids":1 "count":1,"dev":"x","ids":1 "count":2,"dev":0,"ids":1`,
	},
	"a derived field has the type of each use": {
		source: `fields: t, derive: {dev: 'id ?? sn', t: 'a ?? b'}, where: 'dev != "test" && t != nil'`, rest: "operations: sum, aggregates: {n: count_distinct(dev)}",
		json: []string{`{"id":"01","a":"1.5"}`, `{"sn":"1","b":2}`, `{"sn":"test","a":4}`, `{"id":"c"}`}, want: `"count":2,"sum_t":3.5,"n":2`,
	},
	"its operations pass over strings that another use takes": {
		source: `derive: {dev: 'id ?? sn'}, fields: "d*"`, rest: "operations: count, aggregates: {n: count_distinct(dev)}",
		json: []string{`{"id":"a"}`, `{"sn":"7"}`}, want: `"count":2,"count_dev":1,"n":2`,
	},
	"fields are compared by what they hold": {
		rest: "aggregates: {ne: count_if(a != b), lt: count_if(a < b), ge: count_if(a >= b)}",
		json: []string{
			`{"a":"192.0.2.1","b":"192.0.2.2"}`, `{"a":"9","b":"10"}`, `{"a":"012","b":"12"}`, `{"a":"12","b":12}`, `{"a":"N/A","b":1}`, `{"a":true,"b":"true"}`,
			`{"a":"2026-12-24T19:00:00+02:00","b":"2026-12-24T18:00:00Z"}`, `{"a":18446744073709551616,"b":18446744073709551617}`, `{"a":1}`,
		},
		want: `"count":9,"ne":6,"lt":4,"ge":3`,
	},
	"a boolean beside a string is a string in every comparison": {
		rest: "aggregates: {eq: count_if(a == b), lt: count_if(a < b), ge: count_if(a >= b)}",
		json: []string{`{"a":"1","b":true}`, `{"a":"2.50","b":false}`}, want: `"count":2,"eq":0,"lt":2,"ge":0`,
	},
	"a placeholder is neither above nor below a reading": {
		rest: "aggregates: {above: count_if(load > limit), below: count_if(load < limit)}",
		json: []string{
			`{"load":"3","limit":"+Inf"}`, `{"load":"3","limit":"N/A"}`, `{"load":"3","limit":""}`, `{"load":"NaN","limit":"+Inf"}`,
			`{"load":"3","limit":"2"}`, `{"load":"a","limit":"b"}`,
		},
		want: `"count":6,"above":1,"below":1`,
	},
	"a time in a string beside seconds, and beside a constant": {
		rest: `aggregates: {after: count_if(due > at), same: count_if(due == at), later: 'count_if(due >= "2023-11-14T22:13:20Z")'}`,
		json: []string{`{"at":1700000000,"due":"2023-11-14 22:13:21"}`, `{"at":1700000000,"due":"2023-11-14T21:13:20-01:00"}`, `{"due":"2023-11-14T22:00:00Z"}`},
		want: `"count":3,"after":1,"same":1,"later":2`,
	},
	"times of day, and dates in digits": {
		rest: "aggregates: {s: sum(b - a), e: sum(epoch(b) - epoch(a)), digits: sum(epoch(to) - epoch(from))}",
		json: []string{`{"a":"18:15:00","b":"18:25:00.5"}`, `{"a":"9:59","b":"10:00"}`, `{"from":"20261224125900","to":202612241300}`},
		want: `"count":3,"s":660.5,"e":660.5,"digits":60`,
	},
	"number takes the numbers of Avro": {
		rest: "aggregates: {s: sum(number(x) + number(n) + number(s))}",
		avro: `{"name":"x","type":"double"},{"name":"n","type":"int"},{"name":"s","type":"string"}`, values: []world.Fields{{"x": 0.5, "n": 2, "s": "30"}},
		want: `"count":1,"s":32.5`,
	},
	"the greater of floats is a float": {
		rest: "aggregates: {most: 'count_if(max(a, b) > 20.1)', least: 'count_if(min(a, 99) > 20.1)', held: 'count_if(clamp(a, 0, 99) > 20.1)'}",
		avro: `{"name":"a","type":"float"},{"name":"b","type":"float"}`, values: []world.Fields{{"a": float32(20.1), "b": float32(1)}, {"a": float32(20.2), "b": float32(1)}},
		want: `"count":2,"most":1,"least":1,"held":1`,
	},
	"anything can be there": {
		source: "where: 'error != nil'", rest: "aggregates: {n: count()}",
		json: []string{`{"error":"timeout"}`, `{"error":{"code":5}}`, `{"error":null}`, `{}`}, want: `"count":2,"n":2`,
	},
	"a number is compared as it is written": {
		source: `where: 'v in ["2.50", "89014103211118510720", "1E3"]'`, rest: "aggregates: {n: count()}",
		json: []string{`{"v":2.50}`, `{"v":89014103211118510720}`, `{"v":1E3}`, `{"v":2.5}`, `{"v":89014103211118510721}`}, want: `"count":3,"n":3`,
	},
	"differences of times": {
		rest: "aggregates: {s: min(b - a), most: max(b - a), e: max(epoch(b) - epoch(a)), ns: max(received - sent), digit: max(received % 10)}",
		json: []string{
			`{"a":"2026-12-24 18:15:00","b":"2026-12-24 18:25:00","sent":1798135200000000001,"received":1798135200000000101}`,
			`{"a":"2026-12-24T18:15:00.100Z","b":"2026-12-24T18:15:00.123Z"}`,
		},
		want: `"count":2,"s":0.023,"most":600,"e":600,"ns":100,"digit":1`,
	},
	"times that are compared and subtracted in one expression": {
		rest: "aggregates: {s: 'sum(b >= a ? b - a : nil)'}",
		json: []string{`{"a":"2026-12-24 18:15:00","b":"2026-12-24 18:25:00"}`, `{"a":"2026-12-24T18:15:00Z","b":"2026-12-24T19:00:00+02:00"}`}, want: `"count":2,"s":600`,
	},
	"and of numbers in strings, and in aggregates": {
		rest: "aggregates: {s: max(number(b) - number(a)), ns: range(at - 1798135200000000000)}",
		json: []string{`{"a":"2026-12-24 18:15:00","b":"2026-12-24 18:25:00","at":1798135200000000001}`, `{"at":1798135200000000101}`}, want: `"count":2,"s":600,"ns":100`,
	},
	"through derived fields": {
		source: "fields: s, derive: {end: 'b ?? c', s: 'end - a'}, where: 'end != nil'", rest: "aggregates: {all: sum(s)}",
		json: []string{`{"a":"2026-12-24 18:15:00","c":"2026-12-24 18:25:00"}`, `{"a":1798135200000000001,"b":1798135200000000101}`}, want: `"count":2,"all":700`,
	},
	"a chosen event time": {
		source: "derive: {at: 'ts ?? created'}, time: {field: at, unit: ms}", rest: "operations: mean, min_sample_size: 1, aggregates: {n: count()}",
		json: []string{`{"ts":"1700000000100"}`, `{"created":"2023-11-14T22:13:20.2Z"}`}, want: `"count":2,"n":2`,
	},
	"event time in a part of a string": {
		source: `derive: {at: 'split(file, "_")[1]'}, time: at`, rest: "aggregates: {n: count()}",
		json: []string{`{"file":"a_20231114221320"}`, `{"file":"a_1700000000"}`, `{"file":"a_2023-11-14T22:13:20Z"}`}, want: `"count":3,"n":3`,
	},
	"a part of a string": {
		source: `derive: {verb: 'split(line, " ")[0]'}`, rest: "group_by: verb, operations: mean",
		json: []string{`{"line":"GET /a HTTP/1.1"}`, `{"line":"GET /b HTTP/1.1"}`}, want: `"count":2,"verb":"GET"`,
	},
	"a float is not above its own limit": {
		source: "derive: {t: 'gone ?? temp', cold: -temp, size: abs(cold)}",
		rest: "aggregates: {above: count_if(temp > 20.1), at: 'count_if(temp in [20.1])', chosen: count_if(t > 20.1), size: count_if(size > 20.1), " +
			"field: count_if(temp > limit), double: count_if(wide > 20.1), least: min(temp) > 20.1}",
		avro: `{"name":"temp","type":"float"},{"name":"gone","type":["null","float"]},{"name":"limit","type":"double"},{"name":"wide","type":"double"}`,
		values: []world.Fields{
			{"temp": float32(20.1), "gone": nil, "limit": 20.1, "wide": float64(float32(20.1))},
			{"temp": float32(20.1), "gone": nil, "limit": 20.1, "wide": 20.1},
			{"temp": float32(20.2), "gone": nil, "limit": 20.1, "wide": math.NaN()},
		},
		want: `"count":3,"above":1,"at":2,"chosen":1,"size":1,"field":1,"double":1,"least":0`,
	},
	"strings and times of Avro": {
		source: "derive: {dev: 'id ?? sn'}, where: 'a != b && a != nil'", rest: "group_by: dev, aggregates: {s: max(b - a), ns: round(max(received - sent) * 1e9)}",
		avro: `{"name":"id","type":["null","string"]},{"name":"sn","type":"long"},{"name":"a","type":"string"},{"name":"b","type":"string"},` +
			`{"name":"sent","type":{"type":"long","logicalType":"timestamp-nanos"}},{"name":"received","type":{"type":"long","logicalType":"timestamp-nanos"}}`,
		values: []world.Fields{
			{"id": "0012", "sn": int64(1), "a": "2026-12-24 18:15:00", "b": "2026-12-24 18:25:00", "sent": time.Unix(1798135200, 1), "received": time.Unix(1798135200, 101)},
		},
		want: `"count":1,"dev":"0012","s":600,"ns":100`,
	},
}

// TestExpressionsMeanWhatUsersMean runs each case from the records to the results. No record is bad.
func TestExpressionsMeanWhatUsersMean(t *testing.T) {
	topics, topicOf := map[string]int32{}, map[string]string{}
	for name := range meanings {
		topicOf[name] = strings.ToLower(strings.NewReplacer(" ", "-", ",", "").Replace(name))
		topics[topicOf[name]] = 1
	}
	w := world.New(t, 1, topics)
	for name, m := range meanings {
		topic, format := topicOf[name], "json"
		if m.avro != "" {
			format = "avro"
			w.PutAs(`{"type":"record","name":"r","fields":[`+m.avro+`]}`, topic, 0, "", world.Epoch, m.values...)
		}
		w.PutTexts(topic, 0, world.Epoch, m.json...)
		const text = "pipelines: {%s: {source: {topics: %[1]s, format: %s, %s}, window: 1s, on_error: fail, sink: {format: json}, %s}}"
		if err := program.RunSpec(w, fmt.Sprintf(text, topic, format, m.source, m.rest), 1); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		results := w.Texts(topic + "-aggregated")
		for i := range results {
			_, results[i], _ = strings.Cut(strings.TrimSuffix(results[i], "}"), `"window_size":1,`)
		}
		if got := strings.Join(results, " "); got != m.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, m.want)
		}
	}
}
