package expression

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math"
	"strconv"
	"testing"
)

// TestHashNeverChanges pins hashes that were computed in Python from the manual's description. Never update them,
// because a changed hash moves groups between users' pipelines in the middle of a window.
func TestHashNeverChanges(t *testing.T) {
	for argument, want := range map[string]float64{
		`"a"`:                 4596324399134681,
		`""`:                  8437669077406501,
		`0/0`:                 8437669077406501,
		`"Zürich-日"`:          8602419617389538,
		`7`:                   7293197885547892,
		`7.0`:                 7293197885547892,
		`"7"`:                 7293197885547892,
		`"007"`:               7369161471818304,
		`-7`:                  7154984554686575,
		`-0.0`:                6821942947553251,
		`2.50`:                506552546940072,
		`1e-7`:                4591716051506928,
		`1e21`:                5610710497723934,
		`1/0`:                 3976100756084696,
		`true`:                2635762525744397,
		`false`:               5919085833583324,
		`9007199254740993`:    6741429116668156,
		`9223372036854775807`: 8645652245522026,
		`"a", 7`:              286539720375183,
		`7.0, "a"`:            6737541789283922,
		`"ab", "c"`:           7513254711933047,
		`"a", "bc"`:           5579580286477922,
		`"a", 0/0, true`:      3460435798040179,
	} {
		tree, err := new(Parser).Parse("hash(" + argument + ")")
		if err != nil {
			t.Fatal(err)
		}
		checked, err := tree.Infer(nil, Number)
		if err != nil {
			t.Fatal(err)
		}
		got := checked.Compile(nil, Options{}).NewEvaluator().Numbers(&Input{Rows: 1})[0]
		if got != want {
			t.Errorf("hash(%s) is %.0f, want %.0f", argument, got, want)
		}
	}
}

// TestHashSpreads checks that regular ids fill 2 to 64 slices as evenly as random numbers would.
func TestHashSpreads(t *testing.T) {
	const ids = 10_000
	for _, format := range []string{"%d", "sensor-%06d", "%x.example.org", "%d.5", "1661382530%09d"} {
		for _, step := range []int{1, 4, 1000, 1024} {
			hashes := make([]float64, ids)
			for i := range hashes {
				hashes[i] = hashText(fmt.Appendf(nil, format, i*step))
			}
			for n := 2.0; n <= 64; n++ {
				counts := make([]float64, int(n))
				for _, h := range hashes {
					counts[int(mod(h, n))]++
				}
				for slice, count := range counts {
					if math.Abs(count-ids/n) > 5*math.Sqrt(ids/n) {
						t.Errorf("%s in steps of %d: slice %d of %v has %v ids", format, step, slice, n, count)
					}
				}
			}
		}
	}
}

func documentedHashOfAll(values []any) float64 {
	h := documentedHash(values[0])
	for _, v := range values[1:] {
		pair := binary.BigEndian.AppendUint64(nil, uint64(h))
		h = documentedHash(string(binary.BigEndian.AppendUint64(pair, uint64(documentedHash(v)))))
	}
	return h
}

// documentedHash is the oracle's hash of a float64, a bool, a string or nil.
func documentedHash(v any) float64 {
	sum := fnv.New64a()
	switch v := v.(type) {
	case string, bool:
		fmt.Fprint(sum, v)
	case float64:
		if v == math.Floor(v) && v >= -(1<<63) && v < 1<<63 {
			fmt.Fprint(sum, int64(v))
		} else {
			fmt.Fprint(sum, strconv.FormatFloat(v, 'f', -1, 64))
		}
	}
	h := sum.Sum64()
	for _, factor := range []uint64{0xff51afd7ed558ccd, 0xc4ceb9fe1a85ec53} {
		h = (h ^ h>>33) * factor
	}
	return float64((h ^ h>>33) >> 11)
}
