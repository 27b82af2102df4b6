package kafka_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Two topics whose schemas have one id, in different contexts of the registry, keep their fields
// even if they share a sink.
func TestTopicsOfTwoContexts(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1, "dome": 1})
	s := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		field := "az"
		if strings.Contains(r.URL.String(), "dome-value") {
			field = "temp"
		}
		_, _ = fmt.Fprintf(out, `{"id":1,"version":1,"schema":%q}`, fmt.Sprintf(`{"type":"record","name":"r","fields":[{"name":%q,"type":"double"}]}`, field))
	}))
	t.Cleanup(s.Close)
	w.Source = s.URL
	for topic, v := range map[string]float64{"mount": 180, "dome": 20} {
		value := binary.LittleEndian.AppendUint64([]byte{0, 0, 0, 0, 1}, math.Float64bits(v))
		if err := w.Client.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Timestamp: world.Epoch, Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if err := program.RunSpec(w, `
pipelines:
  p:
    source: {topics: [mount, dome]}
    window: 1s
    operations: [sum]
    min_sample_size: 1
    sink: {topic: all}
`, 1); err != nil {
		t.Fatal(err)
	}
	w.WantLines("all", `p {"count":2,"sum_az":180,"sum_temp":20,"time":0.5}`)
}
