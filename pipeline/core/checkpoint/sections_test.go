package checkpoint

import (
	"reflect"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/state"
)

func TestSectionsOfAnyLengthComeBack(t *testing.T) {
	for length := range 10 {
		c := Checkpoint{Replay: 3, Largest: 7, Ticks: []Tick{{From: 3, Minute: 9}}}
		for s := range int(sectionCount) {
			c.Sections[Section(s)] = strings.Repeat("\x00\xff", length+s)[:(length+s)%7]
		}
		got, err := DecodeCheckpoint(c.Encode(5), 5)
		if err != nil || got.Sections != c.Sections || got.Largest != 7 || !reflect.DeepEqual(got.Ticks, c.Ticks) {
			t.Errorf("got %+v, %v, want %+v", got, err, c)
		}
	}
}

func TestUnknownSectionIsSkipped(t *testing.T) {
	r := reader{state.NewReader([]byte("later\x00\x00\x00rest"))}
	var s Checkpoint
	words := r.section(&s, 200<<lengthBits|5, 2)
	if left := r.Bytes(r.Left()); words != 2 || !reflect.DeepEqual(s, Checkpoint{}) || string(left) != "rest" {
		t.Errorf("took %d words, kept %+v, left %q", words, s, left)
	}
}
