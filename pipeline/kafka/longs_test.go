package kafka_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

const longSpec = `
pipelines:
  p:
    source:
      topics: [ids]
      fields: [device]
      where: device != 1661382530015060005
      %s
    window: 1s
    operations: [count_distinct, mode]
    aggregates:
      distinct: count_distinct(device)
      often: mode(device) + 0
      one: count_if(device == 1661382530015060001)
      two: count_if(device in [1661382530015060002, 1661382530015060003])
      above: count_if(device > 1661382530015060001)
    sink: {format: json}
`

// TestLongsAreToldApart: ids that have the same double are not equal, whatever the source writes
// them as, and whatever asks.
func TestLongsAreToldApart(t *testing.T) {
	const schema = `{"type":"record","name":"ids","fields":[{"name":"device","type":%s}]}`
	ids := []int64{1661382530015060001, 1661382530015060002, 1661382530015060003, 1661382530015060004, 1661382530015060005, 7, 7}
	const want = `ids {"time":1700000000.5,"window_size":1,"count":6,"count_distinct_device":5,"mode_device":7,"distinct":5,"often":7,"one":1,"two":2,"above":3}`
	for name, c := range map[string]struct {
		typ   string // of Avro; "": JSON
		value func(id int64) any
	}{
		"long":          {`"long"`, func(id int64) any { return id }},
		"nullable long": {`["null","long"]`, func(id int64) any { return id }},
		"decimal":       {`{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}`, func(id int64) any { return big.NewRat(id, 1) }},
		"JSON":          {"", func(id int64) any { return id }},
		"text in JSON":  {"", func(id int64) any { return fmt.Sprintf("%q", fmt.Sprint(id)) }},
	} {
		t.Run(name, func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"ids": 1})
			format := ""
			for _, id := range ids {
				if c.typ == "" {
					format = "format: json"
					w.PutTexts("ids", 0, world.Epoch, fmt.Sprintf(`{"device":%v}`, c.value(id)))
				} else {
					w.PutAs(fmt.Sprintf(schema, c.typ), "ids", 0, "", world.Epoch, world.Fields{"device": c.value(id)})
				}
			}
			if err := program.RunSpec(w, fmt.Sprintf(longSpec, format), 1); err != nil {
				t.Fatal(err)
			}
			if got := w.Texts("ids-aggregated"); !slices.Equal(got, []string{want}) {
				t.Errorf("got  %s\nwant %s", strings.Join(got, "\n"), want)
			}
		})
	}
}

// TestRoundedLongsAreLogged: a result that is an id, but not one that a record has, is told of once.
// Large doubles lose nothing.
func TestRoundedLongsAreLogged(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"ids": 1})
	w.PutAs(`{"type":"record","name":"ids","fields":[{"name":"device","type":["null","long"]},{"name":"flux","type":"double"},{"name":"n","type":"long"}]}`,
		"ids", 0, "", world.Epoch, world.Fields{"device": int64(1661382530015060001), "flux": 1e20, "n": int64(5)})
	var log bytes.Buffer
	cfg := program.Config(w, "w")
	cfg.UntilEnd, cfg.CloseOpen, cfg.Log = true, true, slog.New(slog.NewTextHandler(&log, nil))
	plan := testkit.Parsed(t, "pipelines: {p: {source: ids, window: 1s, operations: [mean, last, max], min_sample_size: 1, aggregates: {span: max(device) - min(device)}}}")
	if _, err := kafka.Run(context.Background(), cfg, []*planner.Plan{plan}); err != nil {
		t.Fatal(err)
	}
	if strings.Count(log.String(), "sink=ids-aggregated fields=[device]") != 1 || strings.Count(log.String(), "aggregates of sink topic ids-aggregated read numbers beyond 2^53") != 1 {
		t.Errorf("got %s", log.String())
	}
}
