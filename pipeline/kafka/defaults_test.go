package kafka_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

func TestDefaultsOfNewerSchemas(t *testing.T) {
	const added = `,{"name":"valid","type":"boolean","default":true},{"name":"site","type":"string","default":"a"},{"name":"gain","type":"int","default":2}`
	for _, c := range []struct{ source, more, advice, result string }{
		{source: "where: valid", advice: "write `where: '(valid ?? true)'` in the source", result: `mount {"count":1,"mean_x":20,"time":0.5}`},
		{source: "where: '(valid ?? true)'", result: `mount {"count":2,"mean_x":15,"time":0.5}`},
		{source: "derive: {y: x * gain}", advice: "write `y: 'x * (gain ?? 2)'` in source.derive"},
		{source: "map: {gain: g}", more: "aggregates: {y: sum(x * g)}", advice: "write `y: 'sum(x * (g ?? 2))'` in aggregates"},
		{source: "where: gain != nil", more: "aggregates: {y: sum(x * gain)}"},
		{more: "group_by: site", advice: "write `derive: {site_or_default: 'site ?? \\\"a\\\"'}` in the source, and `group_by: [site_or_default]` in the pipeline"},
		{source: `derive: {site_or_default: 'site ?? "a"'}`, more: "group_by: site_or_default", result: `["a"] {"count":2,"mean_x":15,"site_or_default":"a","time":0.5}`},
		{more: "group_by: $key.unit", advice: "$key.unit ?? 1"},
	} {
		t.Run(c.source+c.more, func(t *testing.T) {
			w := world.NewBare(t, "mount")
			w.Subject("mount-key", world.Record(``))
			w.Subject("mount-key", world.Record(`{"name":"unit","type":"int","default":1}`))
			w.PutRaw(nil, world.Framed(w.Register(world.Record(`{"name":"x","type":"int"}`), "mount"), 20))
			w.PutRaw(nil, world.Framed(w.Register(world.Record(`{"name":"x","type":"int"}`+added), "mount"), 40, 1, 2, 'a', 4))
			log, err := program.RunWithLog(w, fmt.Sprintf(world.MeansOf, ", fields: x, "+c.source)+"    "+c.more+"\n")
			if err != nil || !strings.Contains(log, c.advice) || strings.Contains(log, "defaults") != (c.advice != "") {
				t.Errorf("want %q in the log: %s, %v", c.advice, log, err)
			}
			if c.result != "" {
				w.WantLines("mount-aggregated", c.result)
			}
		})
	}
}
