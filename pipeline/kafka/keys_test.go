package kafka_test

import (
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestFieldsOfAvroKeys(t *testing.T) {
	w := world.NewBare(t, "mount")
	x := w.Register(world.Record(`{"name":"x","type":"double"}`), "mount")
	old := w.Subject("mount-key", world.Record(`{"name":"id","type":"long"}`)).ID
	key := w.Subject("mount-key", world.Record(`{"name":"site","type":"string","default":""},{"name":"id","type":"long"}`)).ID
	value := func(v float64) []byte { return world.Framed(x, world.Double(v)...) }
	w.PutRaw(world.Framed(old, 14), value(1))
	w.PutRaw(world.Framed(key, 2, 'a', 14), value(2))
	w.PutRaw([]byte{14}, value(6), kgo.RecordHeader{Key: "__key_schema_id", Value: world.Framed(old)})
	w.PutRaw(world.Framed(key, 2, 'z', 14), value(100))
	w.PutRaw(world.Framed(key, 2), value(100))
	w.PutRaw(world.Framed(key+1, 14), value(100))
	w.PutRaw([]byte(`{"id":8}`), value(8))
	w.PutRaw([]byte("text"), value(100))
	w.PutRaw(nil, value(9))
	text := fmt.Sprintf(world.MeansOf, `, where: '($key.site ?? "") != "z"'`) + "    group_by: $key.id\n"
	for _, closeOpen := range []bool{false, true} {
		if _, err := program.RunAll(w, text, 1, closeOpen); err != nil {
			t.Fatal(err)
		}
		// The second run knows the schema of a dead letter's key, and must leave that record out.
		if id := w.Subject("later", world.Record(`{"name":"id","type":"int"}`)).ID; id != key+1 {
			t.Fatalf("the next id is %d", id)
		}
	}
	w.WantLines("mount-aggregated", `
[7] {"count":3,"key_id":7,"mean_x":3,"time":0.5}
[8] {"count":1,"key_id":8,"mean_x":8,"time":0.5}
[null] {"count":1,"key_id":null,"mean_x":9,"time":0.5}`)
	wantReasons(w, "cannot read the key: the value does not match", "cannot read the key: the source registry does not know", `cannot read the key: "text" is a single value`)
}

func TestAvroKeyOfOneValue(t *testing.T) {
	w := world.NewBare(t, "mount")
	w.PutRaw(world.Framed(w.Subject("mount-key", `"string"`).ID, 2, 'a'), world.Framed(w.Register(world.Record(`{"name":"x","type":"double"}`), "mount"), world.Double(1)...))
	log, err := program.RunWithLog(w, fmt.Sprintf(world.MeansOf, ", map: {$key.value: site}")+"    group_by: site\n")
	if err != nil || strings.Contains(log, "spelling") {
		t.Fatal(log, err)
	}
	w.WantLines("mount-aggregated", `["a"] {"count":1,"mean_x":1,"site":"a","time":0.5}`)
}

func TestFloatInAvroKeyBesideJSON(t *testing.T) {
	w := world.NewBare(t, "mount")
	key := w.Subject("mount-key", world.Record(`{"name":"limit","type":"float"}`)).ID
	w.PutRaw(world.Framed(key, 0xcd, 0xcc, 0xa0, 0x41), []byte(`{"x":1}`))
	if log, err := program.RunWithLog(w, fmt.Sprintf(debeziumSums, ", where: $key.limit == 20.1")+"    group_by: $partition\n"); err != nil {
		t.Fatal(log, err)
	}
	wantGroups(w, `[0] 1`)
}

func TestFieldsOfJSONKeys(t *testing.T) {
	w := world.NewBare(t, "mount")
	w.PutRaw([]byte(`{"payload":{"id":"a"},"at":1699999990,"gain":2}`), []byte(`[{"x":1},{"x":2}]`))
	log, err := program.RunWithLog(w, fmt.Sprintf(debeziumSums, ", time: $key.at, derive: {y: x * $key.gain}")+
		"    group_by: $key.payload.id\n    aggregates: {n: count($key.gian), g: max($key.gain)}\n")
	if err != nil || !strings.Contains(log, "the keys have no field gian (did you mean $key.gain?)") || strings.Count(log, "spelling") != 1 {
		t.Error(log, err)
	}
	const want = `["a"] {"time":1699999990.5,"window_size":1,"count":2,"key_payload_id":"a","sum_y":6,"sum_x":3,"n":0,"g":2}`
	if got := w.Texts("mount-aggregated"); len(got) != 1 || got[0] != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// The same key is one group, whichever serializer wrote it, and where sees the same value.
func TestDecodedKeys(t *testing.T) {
	w := world.NewBare(t, "mount")
	text, long := w.Subject("mount-key", `"string"`).ID, w.Subject("other-key", `"long"`).ID
	for _, key := range [][]byte{[]byte("a"), []byte(`"a"`), world.Framed(text, 2, 'a'), world.Framed(long, 0xc8, 1), world.Framed(text, 2, 'b')} {
		w.PutRaw(key, []byte(`{"x":1}`))
	}
	log, err := program.RunWithLog(w, fmt.Sprintf(debeziumSums, `, where: '$key != "b"'`)+"    group_by: $key\n")
	if err != nil || (strings.Contains(log, "WARN") || strings.Contains(log, "ERROR")) && strings.Contains(log, "keys") {
		t.Error(log, err)
	}
	wantGroups(w, `["100"] 1`, `["a"] 3`)
}

// wantGroups compares the keys and counts of the results in JSON.
func wantGroups(w *world.World, want ...string) {
	w.T.Helper()
	var got []string
	for _, line := range w.Texts("mount-aggregated") {
		got = append(got, regexp.MustCompile(`\{"time.*"count":(\d+).*`).ReplaceAllString(line, "$1"))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		w.T.Errorf("got %q, want %q", got, want)
	}
}

func TestAdviceOnIntegerKeysWorks(t *testing.T) {
	write := func() *world.World {
		w := world.NewBare(t, "mount")
		for _, key := range []uint64{100, 200, 200, 1<<53 + 1} {
			w.PutRaw(binary.BigEndian.AppendUint64(nil, key), []byte(`{"x":1}`))
		}
		return w
	}
	log, err := program.RunWithLog(write(), fmt.Sprintf(debeziumSums, "")+"    group_by: $key\n")
	advice := regexp.MustCompile("write `key: (\\w+)` in the source\\.").FindAllStringSubmatch(log, -1)
	if err != nil || len(advice) != 1 {
		t.Fatal(log, err)
	}
	w := write()
	if _, err := program.RunWithLog(w, fmt.Sprintf(debeziumSums, ", where: $key > 150 and $key != 9007199254740992, key: "+advice[0][1])+"    group_by: $key\n"); err != nil {
		t.Fatal(err)
	}
	wantGroups(w, "[200] 2", "[9007199254740993] 1")
}

func TestIntegerKeysInAvroResults(t *testing.T) {
	w := world.NewBare(t, "mount")
	w.PutRaw([]byte{0, 0, 0, 100}, world.Framed(w.Register(world.Record(`{"name":"x","type":"double"}`), "mount"), world.Double(1)...))
	log, err := program.RunWithLog(w, fmt.Sprintf(world.MeansOf, ", key: int32, derive: {k: $key}, where: $key > 0.1")+"    group_by: [$key, k]\n    aggregates: {m: max($key), n: count_distinct($key)}\n")
	if err != nil || strings.Contains(log, "spelling") {
		t.Fatal(log, err)
	}
	w.WantLines("mount-aggregated", `[100,100] {"count":1,"k":100,"key":100,"m":100,"mean_x":1,"n":1,"time":0.5}`)
}
