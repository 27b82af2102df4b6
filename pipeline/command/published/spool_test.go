package published

import (
	"bytes"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func setTemporaryFolder(t *testing.T, path string) {
	t.Setenv("TMPDIR", path)
	t.Setenv("TMP", path) // Windows reads this one.
}

// The size of the first item decides whether the file ends within that item, just after it, or within a later one.
func TestSpoolAgainstMap(t *testing.T) {
	folder := t.TempDir()
	setTemporaryFolder(t, folder)
	noise := make([]byte, 2*spoolBuffer+1)
	rand.NewChaCha8([32]byte{}).Read(noise)

	const filling = spoolBuffer - lengthSize
	for seed, first := range []int{0, filling - alignment, filling - 1, filling, filling + 1, len(noise)} {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		var spool Spool
		var places []Place
		want := map[Place][]byte{}
		check := func(at Place) {
			got, err := spool.Get(at)
			if err != nil || !bytes.Equal(got, want[at]) {
				t.Fatalf("seed %d: the item at %d is wrong, with %d bytes for %d: %v", seed, at, len(got), len(want[at]), err)
			}
			clear(got) // The caller owns it.
		}
		item := noise[:first]
		for total := 0; total < first+spoolBuffer+spoolBuffer/8; {
			at, err := spool.Add(item)
			if err != nil || at == 0 || want[at] != nil {
				t.Fatalf("seed %d: an item has got the place %d: %v", seed, at, err)
			}
			total += len(item)
			want[at] = item
			places = append(places, at)
			check(places[random.IntN(len(places))])
			size := random.IntN(1 << random.IntN(18))
			item = noise[random.IntN(spoolBuffer):][:size]
		}
		for _, at := range places {
			check(at)
		}
		spool.Close()
	}
	if left, err := os.ReadDir(folder); err != nil || len(left) > 0 {
		t.Errorf("the spools have left %v: %v", left, err)
	}
}

// The folder is missing, because permissions would not keep root from writing.
func TestSpoolWithoutTemporaryFolder(t *testing.T) {
	setTemporaryFolder(t, filepath.Join(t.TempDir(), "missing"))
	var spool Spool
	defer spool.Close()
	half := make([]byte, spoolBuffer/2)
	if _, err := spool.Add(half); err != nil {
		t.Errorf("a small spool should need no file: %v", err)
	}
	if _, err := spool.Add(half); err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Errorf("got %v, want advice on TMPDIR", err)
	}
}

func TestItemKeepsNullAndEmptyApart(t *testing.T) {
	texts := [][]byte{nil, []byte("a"), {}}
	var it Item
	for _, text := range texts {
		it.PutInt(math.MinInt64)
		it.PutBytes(text)
	}
	for _, want := range texts {
		n := it.TakeInt()
		got := it.TakeBytes()
		if n != math.MinInt64 || !bytes.Equal(got, want) || (got == nil) != (want == nil) {
			t.Errorf("got %d and %#v, want %#v", n, got, want)
		}
	}
}
