package functions

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

func lookUp(names ...string) (all []Function) {
	for _, name := range names {
		f, _ := Lookup(name)
		all = append(all, f)
	}
	return all
}

func TestNamesOfPercentiles(t *testing.T) {
	for n := range 1100 {
		name := "p" + strconv.Itoa(n)
		f, found := Lookup(name)
		if want := n >= 1 && n <= 99 || n == 999; found != want || found && f.Name != name {
			t.Errorf("Lookup(%q) gives %q, %v", name, f.Name, found)
		}
	}
	for _, name := range []string{"p", "p05", "P95", "p+5", "p99.9"} {
		if _, found := Lookup(name); found {
			t.Errorf("%s is a function", name)
		}
	}
}

func TestPercentilesAreQuantilesByR7(t *testing.T) {
	r := rand.New(rand.NewPCG(15, 16))
	for range 200 {
		s := fold(nil, Samples, randomWindow(r))
		for name, f := range percentiles {
			text := "0." + name[1:]
			if len(name) == 2 {
				text = "0.0" + name[1:]
			}
			want, _ := bindQuantile(t, Literal{Number: parse(t, text)}, Literal{Text: "r7", IsText: true})(s)
			if got, _ := f.Value(s); math.Float64bits(got) != math.Float64bits(want) {
				t.Fatalf("%s of %v is %v, want %v", name, sortedValues(s.(*samples)), got, want)
			}
		}
	}
}
