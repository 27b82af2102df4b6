package main

import (
	"encoding/binary"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This test continues a snapshot with arrays. It works like those in releasedfeatures_test.go.

// The release has read 71 records, which are then deleted. That is enough for its snapshot to have both forms of an
// array: accumulators for the earlier records, and the elements of the latest ones. The spec also sets booleans and
// missing, so the month would be lost if their part of the stored hashes changed.
func TestReleasedArrays(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json, fields: ["*", "wave[:]", "accel[*]"], booleans: true, missing: -9999}
    window: 1mo
    operations: [sum, max]
    sink: {topic: out, format: json}
`
	reading := func(at time.Time, wave, accel string) *kgo.Record {
		value := fmt.Appendf(nil, `{"wave": %s, "accel": %s, "open": true}`, wave, accel)
		return &kgo.Record{Topic: "a", Timestamp: at, Value: value}
	}
	begin := func(s *stage) {
		var all []*kgo.Record
		for hour := range 70 {
			all = append(all, reading(aprilAt(1, hour), "[1, 10]", "[1, 2]"))
		}
		s.produce(append(all, reading(noonInApril(15), "[2, -9999, 300]", "[40, 50]"))...)
		s.catchUp(s.spec(pipelines))
	}
	floats := func(values ...float64) (encoded []byte) {
		for _, v := range values {
			encoded = binary.LittleEndian.AppendUint64(encoded, math.Float64bits(v))
		}
		return encoded
	}
	feature{"arrays", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"a further record": func(s *stage) {
			s.wantInState("the elements of the last record", floats(40, 50))
			s.removeCommitted("group.p")
			s.produce(reading(noonInApril(20), "[3, 20]", "[5]"))
			s.catchUp(s.spec(pipelines), "--close-open")
			s.wantValues("out", "count:72 max_accel_all:50 max_open:1 max_wave_each:[3 20 300] "+
				"sum_accel_all:305 sum_open:72 sum_wave_each:[75 720 300]")
		},
	})
}
