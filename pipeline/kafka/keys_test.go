package kafka

import (
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestFieldsOfAvroKeys(t *testing.T) {
	w := bareWorld(t, "mount")
	x := w.register(record(`{"name":"x","type":"double"}`), "mount")
	old := w.subject("mount-key", record(`{"name":"id","type":"long"}`)).ID
	key := w.subject("mount-key", record(`{"name":"site","type":"string","default":""},{"name":"id","type":"long"}`)).ID
	value := func(v float64) []byte { return framed(x, double(v)...) }
	w.putRaw(framed(old, 14), value(1))
	w.putRaw(framed(key, 2, 'a', 14), value(2))
	w.putRaw([]byte{14}, value(6), kgo.RecordHeader{Key: "__key_schema_id", Value: framed(old)})
	w.putRaw(framed(key, 2, 'z', 14), value(100))
	w.putRaw(framed(key, 2), value(100))
	w.putRaw(framed(key+1, 14), value(100))
	w.putRaw([]byte(`{"id":8}`), value(8))
	w.putRaw([]byte("text"), value(100))
	w.putRaw(nil, value(9))
	text := fmt.Sprintf(meansOf, `, where: '($key.site ?? "") != "z"'`) + "    group_by: $key.id\n"
	for _, closeOpen := range []bool{false, true} {
		if _, err := w.runAll(text, 1, closeOpen); err != nil {
			t.Fatal(err)
		}
		// The second run knows the schema of a dead letter's key, and must leave that record out.
		if id := w.subject("later", record(`{"name":"id","type":"int"}`)).ID; id != key+1 {
			t.Fatalf("the next id is %d", id)
		}
	}
	w.wantLines("mount-aggregated", `
[7] {"count":3,"key_id":7,"mean_x":3,"time":0.5}
[8] {"count":1,"key_id":8,"mean_x":8,"time":0.5}
[null] {"count":1,"key_id":null,"mean_x":9,"time":0.5}`)
	w.wantReasons("cannot read the key: the value does not match", "cannot read the key: the source registry does not know", `cannot read the key: "text" is a single value`)
}

func TestAvroKeyOfOneValue(t *testing.T) {
	w := bareWorld(t, "mount")
	w.putRaw(framed(w.subject("mount-key", `"string"`).ID, 2, 'a'), framed(w.register(record(`{"name":"x","type":"double"}`), "mount"), double(1)...))
	log, err := w.runWithLog(fmt.Sprintf(meansOf, ", map: {$key.value: site}") + "    group_by: site\n")
	if err != nil || strings.Contains(log, "spelling") {
		t.Fatal(log, err)
	}
	w.wantLines("mount-aggregated", `["a"] {"count":1,"mean_x":1,"site":"a","time":0.5}`)
}

func TestFloatInAvroKeyBesideJSON(t *testing.T) {
	w := bareWorld(t, "mount")
	key := w.subject("mount-key", record(`{"name":"limit","type":"float"}`)).ID
	w.putRaw(framed(key, 0xcd, 0xcc, 0xa0, 0x41), []byte(`{"x":1}`))
	if log, err := w.runWithLog(fmt.Sprintf(debeziumSums, ", where: $key.limit == 20.1") + "    group_by: $partition\n"); err != nil {
		t.Fatal(log, err)
	}
	w.wantGroups(`[0] 1`)
}

func TestFieldsOfJSONKeys(t *testing.T) {
	w := bareWorld(t, "mount")
	w.putRaw([]byte(`{"payload":{"id":"a"},"at":1699999990,"gain":2}`), []byte(`[{"x":1},{"x":2}]`))
	log, err := w.runWithLog(fmt.Sprintf(debeziumSums, ", time: $key.at, derive: {y: x * $key.gain}") +
		"    group_by: $key.payload.id\n    aggregates: {n: count($key.gian), g: max($key.gain)}\n")
	if err != nil || !strings.Contains(log, "the keys have no field gian (did you mean $key.gain?)") || strings.Count(log, "spelling") != 1 {
		t.Error(log, err)
	}
	const want = `["a"] {"time":1699999990.5,"window_size":1,"count":2,"key_payload_id":"a","sum_y":6,"sum_x":3,"n":0,"g":2}`
	if got := w.texts("mount-aggregated"); len(got) != 1 || got[0] != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// The same key is one group, whichever serializer wrote it, and where sees the same value.
func TestDecodedKeys(t *testing.T) {
	w := bareWorld(t, "mount")
	text, long := w.subject("mount-key", `"string"`).ID, w.subject("other-key", `"long"`).ID
	for _, key := range [][]byte{[]byte("a"), []byte(`"a"`), framed(text, 2, 'a'), framed(long, 0xc8, 1), framed(text, 2, 'b')} {
		w.putRaw(key, []byte(`{"x":1}`))
	}
	log, err := w.runWithLog(fmt.Sprintf(debeziumSums, `, where: '$key != "b"'`) + "    group_by: $key\n")
	if err != nil || (strings.Contains(log, "WARN") || strings.Contains(log, "ERROR")) && strings.Contains(log, "keys") {
		t.Error(log, err)
	}
	w.wantGroups(`["100"] 1`, `["a"] 3`)
}

// wantGroups compares the keys and counts of the results in JSON.
func (w *world) wantGroups(want ...string) {
	w.t.Helper()
	var got []string
	for _, line := range w.texts("mount-aggregated") {
		got = append(got, regexp.MustCompile(`\{"time.*"count":(\d+).*`).ReplaceAllString(line, "$1"))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		w.t.Errorf("got %q, want %q", got, want)
	}
}

func TestAdviceOnIntegerKeysWorks(t *testing.T) {
	write := func() *world {
		w := bareWorld(t, "mount")
		for _, key := range []uint64{100, 200, 200, 1<<53 + 1} {
			w.putRaw(binary.BigEndian.AppendUint64(nil, key), []byte(`{"x":1}`))
		}
		return w
	}
	log, err := write().runWithLog(fmt.Sprintf(debeziumSums, "") + "    group_by: $key\n")
	advice := regexp.MustCompile("write `key: (\\w+)` in the source\\.").FindAllStringSubmatch(log, -1)
	if err != nil || len(advice) != 1 {
		t.Fatal(log, err)
	}
	w := write()
	if _, err := w.runWithLog(fmt.Sprintf(debeziumSums, ", where: $key > 150 and $key != 9007199254740992, key: "+advice[0][1]) + "    group_by: $key\n"); err != nil {
		t.Fatal(err)
	}
	w.wantGroups("[200] 2", "[9007199254740993] 1")
}

func TestIntegerKeysInAvroResults(t *testing.T) {
	w := bareWorld(t, "mount")
	w.putRaw([]byte{0, 0, 0, 100}, framed(w.register(record(`{"name":"x","type":"double"}`), "mount"), double(1)...))
	log, err := w.runWithLog(fmt.Sprintf(meansOf, ", key: int32, derive: {k: $key}, where: $key > 0.1") + "    group_by: [$key, k]\n    aggregates: {m: max($key), n: count_distinct($key)}\n")
	if err != nil || strings.Contains(log, "spelling") {
		t.Fatal(log, err)
	}
	w.wantLines("mount-aggregated", `[100,100] {"count":1,"k":100,"key":100,"m":100,"mean_x":1,"n":1,"time":0.5}`)
}
