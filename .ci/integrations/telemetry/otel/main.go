// Otel writes metrics with the marshalers of OpenTelemetry's collector, which its Kafka exporter uses. Each
// line of its output has the value of a record, and the data points of gauges and sums that went into it.
// It is a module of its own, so that aggrun does not depend on the collector.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"
	"os"

	"go.opentelemetry.io/collector/pdata/pcommon"
	"go.opentelemetry.io/collector/pdata/pmetric"
)

type point struct {
	Name       string         `json:"name"`
	Resource   map[string]any `json:"resource"`
	Attributes map[string]any `json:"attributes"`
	Time       int64          `json:"time"`
	Value      any            `json:"value"` // nil: it is flagged as having none
}

type record struct {
	Value  []byte  `json:"value"`
	Points []point `json:"points"`
	Others int     `json:"others"` // data points of other kinds
}

var attributes = []map[string]any{
	{},
	{"state": "idle", "cpu": 0},
	{"state": "idle", "cpu": 1},
	{"http.route": `/a b,c="d"`, "ok": true, "ratio": 0.25},
	{"list": []any{1, "two"}, "nested": map[string]any{"b": 1, "a": "é"}, "id": []byte{0, 255}},
}

func main() {
	random, out := rand.New(rand.NewPCG(1, 2)), json.NewEncoder(os.Stdout)
	for i := range 120 {
		data, r := pmetric.NewMetrics(), record{}
		for host := range 3 {
			r.add(data, random, map[string]any{"host.name": fmt.Sprint("host-", host), "service.name": "shop"}, 1_767_225_600e9+int64(i)*1_500_000_001)
		}
		var marshaler pmetric.Marshaler = &pmetric.ProtoMarshaler{}
		if i%4 == 3 {
			marshaler = &pmetric.JSONMarshaler{}
		}
		var err error
		r.Value, err = marshaler.MarshalMetrics(data)
		must(err)
		must(out.Encode(r))
	}
}

// add adds the metrics of one resource.
func (r *record) add(data pmetric.Metrics, random *rand.Rand, resource map[string]any, at int64) {
	of := data.ResourceMetrics().AppendEmpty()
	must(of.Resource().Attributes().FromRaw(resource))
	all := of.ScopeMetrics().AppendEmpty().Metrics()
	metric := func(name string) pmetric.Metric {
		m := all.AppendEmpty()
		m.SetName(name)
		return m
	}
	gauge := metric("cpu.utilization").SetEmptyGauge().DataPoints()
	metric("latency").SetEmptyHistogram().DataPoints().AppendEmpty().SetCount(3)
	sum := metric("requests").SetEmptySum().DataPoints()
	metric("sizes").SetEmptyExponentialHistogram().DataPoints().AppendEmpty().SetCount(3)
	metric("pauses").SetEmptySummary().DataPoints().AppendEmpty().SetCount(3)
	r.Others += 3
	for _, a := range attributes {
		double, whole := random.NormFloat64()*1e3, random.Int64N(5)
		p, q := gauge.AppendEmpty(), sum.AppendEmpty()
		p.SetDoubleValue(double)
		q.SetIntValue(whole)
		q.Exemplars().AppendEmpty().SetTraceID(pcommon.TraceID{1, 2, 3})
		r.complete(p, random, point{"cpu.utilization", resource, a, at, double})
		r.complete(q, random, point{"requests", resource, a, at, whole})
	}
}

func (r *record) complete(p pmetric.NumberDataPoint, random *rand.Rand, as point) {
	must(p.Attributes().FromRaw(as.Attributes)) // in the order of a map, which changes
	p.SetTimestamp(pcommon.Timestamp(as.Time))
	if random.IntN(20) == 0 {
		p.SetFlags(pmetric.DefaultDataPointFlags.WithNoRecordedValue(true))
		as.Value = nil
	}
	r.Points = append(r.Points, as)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
