package example

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"
)

// TestFields checks that another library can read the records by their schema.
func TestFields(t *testing.T) {
	topic := Topic{Name: "x", Signals: 1, Fields: []Field{
		{Path: "salIndex", Kind: Index},
		{Path: "mount.azimuth", Kind: Signal},
		{Path: "mount.state", Kind: Word, Words: []string{"slewing", "tracking"}},
		{Path: "mount", Kind: Signal},     // is a nested record already
		{Path: "salIndex.x", Kind: Index}, // is a value already
		{Path: "wave[3]", Kind: Signal},
		{Path: "wave[1]", Kind: Signal},
		{Path: "parts[1].open", Kind: Flag},
		{Path: "far[1000]", Kind: Signal},
		{Path: "no path", Kind: Signal},
		{Path: "measured", Kind: Moment, Unit: time.Millisecond},
		{Path: "at", Kind: Moment, Unit: time.Second},
	}}
	text, err := topic.schema()
	if err != nil {
		t.Fatal(err)
	}
	if n, err := signals(topic, text); n != 1 || err != nil {
		t.Errorf("%d signals, error %v, in %s", n, err, text)
	}
	schema, err := avro.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	plain := make([]byte, 16) // time and value0
	when := begin.Add(1500 * time.Millisecond)
	random := rand.New(rand.NewPCG(1, 2))
	tree := topic.tree()
	for range 20 {
		var got map[string]any
		rest, err := schema.Decode(tree.append(plain, when, 1.5, random), &got)
		if err != nil || len(rest) > 0 {
			t.Fatalf("%d bytes left, error %v", len(rest), err)
		}
		mount := got["mount"].(map[string]any)
		if i := got["salIndex"].(int64); i < 1 || i > 3 {
			t.Errorf("salIndex is %d", i)
		}
		if s := mount["state"]; s != "slewing" && s != "tracking" {
			t.Errorf("state is %v", s)
		}
		if v := mount["azimuth"].(float64); v < 10 || v > 50 {
			t.Errorf("azimuth is %v", v)
		}
		if n := len(got["wave"].([]any)); n != 4 {
			t.Errorf("%d waves", n)
		}
		if _, ok := got["parts"].([]any)[1].(map[string]any)["open"].(bool); !ok {
			t.Errorf("parts are %v", got["parts"])
		}
		if got["measured"] != when.UnixMilli() || got["at"] != float64(when.UnixMilli())/1e3 {
			t.Errorf("measured %v, at %v, want %v", got["measured"], got["at"], when)
		}
		if len(got) != 8 {
			t.Errorf("the record has %d fields: %v", len(got), got)
		}
	}
}

// TestSensor checks that the readings of a sensor vary within its range, and that the schema states its unit.
func TestSensor(t *testing.T) {
	topic := Topic{Name: "x", Fields: []Field{{Path: "wind", Sensor: Sensor{Unit: "m/s", Mean: 70, Swing: 2, Noise: 0.5}}}}
	text, err := topic.schema()
	if err != nil || !strings.Contains(text, `"units":"m/s"`) {
		t.Errorf("the schema is %s, with error %v", text, err)
	}
	wind := topic.tree().nest[0]
	random := rand.New(rand.NewPCG(1, 2))
	var readings []float64
	for second := range 600 {
		readings = append(readings, wind.value(time.Time{}, float64(second), random).(float64))
	}
	if low, high := slices.Min(readings), slices.Max(readings); low < 67 || low > 69 || high < 71 || high > 73 {
		t.Errorf("the readings range from %v to %v, want about 68 to 72", low, high)
	}
}
