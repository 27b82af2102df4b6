package checkpoint

import (
	"reflect"
	"strings"
	"testing"
)

func TestSectionsOfAnyLengthComeBack(t *testing.T) {
	for length := range 10 {
		c := Checkpoint{Replay: 3, Largest: 7, Ticks: []Tick{{From: 3, Minute: 9}}}
		for s := range c.Sections {
			c.Sections[s] = strings.Repeat("\x00\xff", length+s)[:(length+s)%7]
		}
		got, err := DecodeCheckpoint(c.Encode(5), 5)
		if err != nil || got.Sections != c.Sections || got.Largest != 7 || !reflect.DeepEqual(got.Ticks, c.Ticks) {
			t.Errorf("got %+v, %v, want %+v", got, err, c)
		}
	}
}

func TestUnknownSectionIsSkipped(t *testing.T) {
	r := reader{b: []byte("later\x00\x00\x00rest")}
	var s Sections
	if words := r.section(&s, 200<<lengthBits|5, 2); words != 2 || s != (Sections{}) || string(r.b) != "rest" {
		t.Errorf("took %d words, kept %q, left %q", words, s, r.b)
	}
}
