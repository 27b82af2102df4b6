package cluster

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestOrderOfVersionsInTwoPartitions(t *testing.T) {
	const partitions = 5
	key := []byte(`["a"]`)
	home := HomeOf(&kgo.Record{Key: key}, partitions)
	// The words are headers, or home for the partition to which the key hashes.
	version := func(words string, fromHome int32) Version {
		r := &kgo.Record{Key: key, Value: []byte(`{"count":5}`), Partition: (home + fromHome) % partitions}
		for word := range strings.FieldsSeq(words) {
			if name, value, isHeader := strings.Cut(word, "="); isHeader {
				r.Headers = append(r.Headers, kgo.RecordHeader{Key: "aggrun-" + name, Value: []byte(value)})
			} else {
				r.Partition = home
			}
		}
		return VersionOf(r, partitions)
	}
	for _, c := range []struct {
		what, earlier, later string
		isDecided            bool
	}{
		{"the time of writing", "home backfill=a/9 written-ns=1", "backfill=a/1 written-ns=2", true},
		{"a backfill after one of 0.5.0", "home backfill=a/9", "backfill=b/1 written-ns=2", true},
		{"a backfill after a worker", "home", "backfill=a/1 written-ns=2", true},
		{"a backfill of 0.5.0 after a worker", "home", "backfill=a/1", true},
		{"a worker that has started over", "backfill=a/9 written-ns=1", "home rewrite=window", true},
		{"a backfill after that worker", "rewrite=window", "home backfill=a/1 written-ns=1", true},
		{"late records", "home backfill=a/1", "backfill=a/2", true},
		{"another spec", "backfill=a/9", "home backfill=b/1", true},
		{"replaced inputs", "backfill=a/9", "home backfill=a/1/8", true},
		{"nothing shows it", "backfill=a/1", "backfill=b/2", false},
	} {
		for _, distances := range [][2]int32{{1, 2}, {2, 1}} {
			earlier := version(c.earlier, distances[0])
			later := version(c.later, distances[1])
			isLater, isDecided := later.After(earlier)
			isEarlier, _ := earlier.After(later)
			if !isLater || isEarlier || isDecided != c.isDecided {
				t.Errorf("%s: later %v, earlier %v, decided %v", c.what, isLater, isEarlier, isDecided)
			}
		}
	}
}
