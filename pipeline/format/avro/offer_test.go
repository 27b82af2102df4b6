package avro

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format"
)

func TestOffer(t *testing.T) {
	s := mustParse(t, everyType)
	for pattern, want := range map[string][]string{
		"*":     {"on", "price", "at", "day", "noon", "wave[0:8]", "pos.*"},
		"w*":    {"wave[0:8]"},
		"i":     nil,
		"n*":    {"noon"},
		"pos.*": nil,
		"[":     nil,
	} {
		if got := s.Offer(pattern); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", pattern, got, want)
		}
	}
	for _, leaf := range []string{`"string"`, `"long"`} { // each of 64 levels has two fields of the level below it
		if got := mustParse(t, deepRecords(60, leaf)).Offer("*"); len(got) > format.MaxOffers {
			t.Errorf("%d offers", len(got))
		}
	}
}
