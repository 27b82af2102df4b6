package preflight

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

type handlerTransport struct{ http.Handler }

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result(), nil
}

// checkWarnings compares the warnings and errors about a pipeline that reads topic t with want, which is a part of the only
// one, or empty if there is to be none. The registry has the versions in subject t-value.
func checkWarnings(t *testing.T, source, rest string, brokers brokersInMemory, want string, versions ...string) {
	t.Helper()
	fake := srfake.NewRegistry()
	for i, schema := range versions {
		fake.SeedSchema("t-value", i+1, i+1, sr.Schema{Schema: schema})
	}
	brokers.topics = []string{"t"}
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: t, "+source+"}, window: 1m, sink: {format: json}, "+rest+"}}")
	schemas := cluster.NewSchemas(plan, []*registry.Client{registry.Over(handlerTransport{fake.Handler()})}, nil, nil)
	known := Known{Writers: []*planner.Plan{plan}, Backfill: true, Log: slog.New(slog.DiscardHandler), Limits: Limits{Registry: 1 << 40}}
	report, err := Check(t.Context(), plan, brokers, schemas, known)
	var got []string
	for _, f := range report.Findings {
		if f.Severity != finding.Note {
			got = append(got, f.String())
		}
	}
	isRight := want == "" && len(got) == 0 || want != "" && len(got) == 1 && strings.Contains(got[0], want)
	if err != nil || !isRight {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestFieldsThatRecentRecordsLack(t *testing.T) {
	const request = `{"type":"request","route":"/a","status_code":200,"value0":1,"rx_bytes":2,"error_count":0,"tags":{"host":"a"}}`
	sum := func(x string) string { return "aggregates: {n: 'sum(" + x + ")'}" }
	for name, c := range map[string]struct {
		source, rest, want string
		earlier            []string
	}{
		"renamed":              {rest: sum("status"), want: "status (did you mean status_code?)"},
		"renamed since":        {rest: sum("status"), earlier: []string{`{"status":200}`}, want: "did you mean status_code?"},
		"typo":                 {rest: sum("stauts_code"), want: "did you mean status_code?"},
		"typo with default":    {rest: sum("rx_byts ?? 0"), want: "did you mean rx_bytes?"},
		"typo beside the name": {rest: "aggregates: {a: max(rx_bytes), b: 'min(rx_byts ?? 0)'}", want: "did you mean rx_bytes?"},
		"both spellings":       {rest: sum("rxBytes ?? rx_bytes")},
		"related name in use":  {rest: "aggregates: {a: max(error), b: max(error_count)}"},
		"typo in where":        {source: `where: 'tpye == "request"'`, rest: sum("value0"), want: "did you mean type?"},
		"typo in without":      {rest: "group_by: tags.*, without: tags.hosts, " + sum("value0"), want: "did you mean tags.host?"},
		"unknown group":        {rest: "group_by: customer, " + sum("value0"), want: "has a field customer"},
		"group under where":    {source: `where: 'type == "request"'`, rest: "group_by: customer, " + sum("value0"), want: "has a field customer"},
		"unknown time":         {source: "time: stamp", rest: sum("value0"), want: "has a field stamp"},
		"renamed with default": {rest: sum("status ?? 0"), earlier: []string{`{"status":200}`}, want: "did you mean status_code?"},
		"renamed in one kind":  {rest: `aggregates: {n: 'count_if(type == "request" && status >= 500)'}`, want: "did you mean status_code?"},
		"rare":                 {rest: sum("refund")},
		"default":              {rest: sum("discount ?? 0")},
		"both names":           {rest: sum("status ?? status_code")},
		"numbered sibling":     {rest: sum("value1")},
		"other direction":      {rest: sum("tx_bytes")},
		"another type":         {rest: `aggregates: {n: 'count_if(error == "timeout")'}`},
		"seen together":        {rest: sum("error"), earlier: []string{`{"error":1,"error_count":1}`}},
		"declared different":   {source: "exclude_fields: error_count", rest: sum("error")},
		"group seen earlier":   {rest: "group_by: customer, " + sum("value0"), earlier: []string{`{"customer":"a"}`}},
		"another kind":         {source: `where: 'type == "sale"'`, rest: "group_by: customer, " + sum("amount")},
		"optional excluded":    {source: "exclude_fields: debug", rest: sum("value0")},
		"optional tag":         {rest: "group_by: tags.*, without: tags.pod, " + sum("value0")},
		"optional header":      {rest: `aggregates: {n: 'count_if($header.retry != nil)'}`},
		"header as group":      {rest: "group_by: $header.tenant, " + sum("value0"), want: "$header.tenant"},
	} {
		t.Run(name, func(t *testing.T) {
			checkWarnings(t, "format: json, "+c.source, c.rest, brokersInMemory{record: request, earlier: c.earlier}, c.want)
		})
	}
}

func TestRecordsThatLackNothing(t *testing.T) {
	insert := brokersInMemory{record: `{"before":null,"after":{"amount":5}}`}
	checkWarnings(t, "format: json", "aggregates: {n: 'sum(after.amount - (before.amount ?? 0))'}", insert, "")
	checkWarnings(t, "format: influx", "operations: max", brokersInMemory{record: "cpu,host=a load=1"}, "")
}

func TestRelatedNamesOfUnseenFields(t *testing.T) {
	for aggregate, record := range map[string]string{
		"count_if(user != nil)":                        `{"user_agent":"curl"}`,
		"sum(discount ?? 0)":                           `{"discount_eligible":true,"discount_limit":5}`,
		"sum(discount)":                                `{"discount_eligible":true}`,
		`count_if(type == "request" && status >= 500)`: `{"type":"heartbeat","disk_status":0}`,
	} {
		checkWarnings(t, "format: json", "aggregates: {n: '"+aggregate+"'}", brokersInMemory{record: record}, "")
	}
}

func TestFieldsThatNewestSchemasLack(t *testing.T) {
	record := func(name, field string) string {
		return `{"type":"record","name":"` + name + `","fields":[{"name":"` + field + `","type":"int"}]}`
	}
	sale := record("Sale", "amount")
	for name, c := range map[string]struct {
		argument, want string
		versions       []string
	}{
		"dropped":              {"amount", "has a field amount", []string{sale, record("Sale", "id")}},
		"renamed":              {"amount", "did you mean net_amount?", []string{sale, record("SaleV2", "net_amount")}},
		"renamed with default": {"amount ?? 0", "did you mean net_amount?", []string{sale, record("Sale", "net_amount")}},
		"dropped in one kind":  {"amount", "has a field amount", []string{sale, record("Sale", "id"), record("View", "page")}},
		"another kind":         {"amount", "", []string{sale, record("View", "page")}},
		"dropped with default": {"amount ?? 0", "", []string{sale, record("Sale", "id")}},
		"both names":           {"net_amount ?? amount", "", []string{sale, record("Sale", "net_amount")}},
	} {
		t.Run(name, func(t *testing.T) {
			last := brokersInMemory{record: string(format.AppendHeader(nil, int32(len(c.versions)))) + "\x02"}
			checkWarnings(t, "", "aggregates: {n: 'sum("+c.argument+")'}", last, c.want, c.versions...)
		})
	}
}

func TestValuesOfPrimitiveSerializers(t *testing.T) {
	for name, c := range map[string]struct{ value, want string }{
		"small long":    {"\x00\x00\x00\x00\x00\x00\x00\x2a", "seem to be from Kafka's LongSerializer"},
		"time as long":  {"\x00\x00\x01\x8b\xcf\xe5\x68\x00", "are from Kafka's LongSerializer"},
		"integer":       {"\x00\x00\x00\x2a", "seem to be from Kafka's IntegerSerializer"},
		"short":         {"\x00\x2a", "seem to be from Kafka's ShortSerializer"},
		"false":         {"\x00", "seem to be from Kafka's BooleanSerializer"},
		"real Avro too": {"\x00\x00\x00\x00\x07\x02", "schema id"},
	} {
		for _, source := range []string{"format: json", ""} {
			t.Run(name+" "+source, func(t *testing.T) {
				checkWarnings(t, source, "aggregates: {n: sum(value)}", brokersInMemory{record: c.value}, c.want)
			})
		}
	}
}
