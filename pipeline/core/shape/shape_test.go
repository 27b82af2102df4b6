package shape

import (
	"bytes"
	"errors"
	"reflect"
	"testing"

	"github.com/aggrun/aggrun/functions"
)

var described = Description{
	Shape: Shape{
		Inputs: []Input{{1 << 63, []functions.Kind{functions.Distinct}, 1}, {Meaning: 2}}, Kinds: []functions.Kind{functions.Moments, functions.Held},
		Rests: true, Derived: 1, Selection: 1 << 31, MinSample: 2, MaxGap: 60e9,
	},
	Panes: map[int64]Inherited{-5: {MaxGap: 90e9}, 7: {Lacks: []Accumulator{{Fields, functions.Held}}}},
}

func TestADescriptionFollowsItsLayout(t *testing.T) {
	layout := []byte{3, 0xff, 1}
	link := described.AppendTo(layout)
	if got, d, err := Split(link); err != nil || !bytes.Equal(got, layout) || !reflect.DeepEqual(*d, described) {
		t.Errorf("got %v, %+v, %v", got, d, err)
	}
	if got, d, err := Split(layout); err != nil || d != nil || !bytes.Equal(got, layout) {
		t.Errorf("a layout alone gives %v, %+v, %v", got, d, err)
	}
	withArrays := Description{Shape: described.Shape, Panes: described.Panes}
	withArrays.HasArrays = true
	link = withArrays.AppendTo(layout)
	if _, d, err := Split(link); err != nil || !reflect.DeepEqual(*d, withArrays) || link[len(link)-1] != 0x82 {
		t.Errorf("with arrays, got %+v, %v, and the version %#x", d, err, link[len(link)-1])
	}
	link[len(link)-1]++
	if _, _, err := Split(link); !errors.Is(err, ErrLater) {
		t.Errorf("a later version gives %v", err)
	}
}

// Stored descriptions name accumulators by these numbers.
func TestKindsKeepTheirNumbers(t *testing.T) {
	for want, kind := range []functions.Kind{
		functions.Tally, functions.Conditions, functions.Moments, functions.Extent, functions.Samples, functions.Distinct, functions.Ends, functions.Sketch,
		functions.ExtentBy, functions.Comoments, functions.Cardinality, functions.TextEnds, functions.Counter, functions.Gauge, functions.Held,
		functions.Earliest, functions.Smallest,
	} {
		if int(kind) != want {
			t.Errorf("kind %d has become %d", want, kind)
		}
	}
	for _, f := range functions.All() {
		if f.Kind > lastKind || f.TextKind > lastKind {
			t.Errorf("%s has a kind after lastKind, so its snapshots cannot be read", f.Name)
		}
	}
}

// FuzzSplit reads any link. A description that is accepted can be translated, and is the same when it is written again.
func FuzzSplit(f *testing.F) {
	f.Add(described.AppendTo([]byte{0}))
	f.Fuzz(func(t *testing.T, link []byte) {
		layout, d, err := Split(link)
		if err != nil || d == nil {
			return
		}
		Translate(d, len(d.Inputs), described.Shape, nil, nil).Inherits(7)
		if _, again, err := Split(d.AppendTo(layout)); err != nil || !reflect.DeepEqual(d, again) {
			t.Errorf("%+v is read again as %+v: %v", d, again, err)
		}
	})
}

// An input that another source feeds has the same meaning as one with rests: neither has an argument here.
func TestRestsAreNoValuesOfAnotherInput(t *testing.T) {
	const none = 9
	counted := Input{Meaning: 1, Kinds: []functions.Kind{functions.Distinct}, Rests: 1}
	from := &Description{Shape: Shape{Inputs: []Input{counted, {Meaning: none}}}}
	own := Shape{Inputs: []Input{{Meaning: none, Kinds: []functions.Kind{functions.Moments}}}}
	if to := Translate(from, 2, own, nil, nil).Inputs[1].To; len(to) > 0 {
		t.Errorf("the rests go to %v", to)
	}
}
