package planner

import (
	"strings"
	"testing"
)

func TestLikenessOfNames(t *testing.T) {
	for want, pairs := range map[Likeness][]string{
		Respelt: {
			"user_id userId", "http.status http_status", "sped speed", "tmep temp", "valu0 value0", "latency latancy",
			"Status status", "tempratuer temperature", "qyt qty", "tenp temp", "tags.hosts tags.host",
		},
		Related: {
			"status status_code", "status httpStatus", "status response.status", "status_code status", "temp temperature",
			"latency_ms latency_us", "load legs[0].load", "payload.after.amount amount",
		},
		Unlike: {
			"value0 value1", "value value1", "rx_bytes tx_bytes", "phase_a phase_b", "lat alt", "cost host", "min_temp max_temp",
			"wave[9] wave[0]", "import_kwh export_kwh", "refund_amount amount", "billing.city shipping.city", "status state",
			"x y", "min mix", "received rejected", "_ a", "pm10 pm25", "a a",
		},
	} {
		for _, pair := range pairs {
			named, found, _ := strings.Cut(pair, " ")
			if got := LikenessOf(named, found); got != want {
				t.Errorf("%s and %s: got %d, want %d", named, found, got, want)
			}
		}
	}
}
