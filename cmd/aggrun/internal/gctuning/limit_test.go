package gctuning

import "testing"

func TestLimitFlag(t *testing.T) {
	for text, want := range map[string]int64{"off": 0, "512MB": 512e6, "512Mi": 512 << 20, "1.5GiB": 3 << 29, "64000000": 64e6} {
		var l Limit
		err := l.Set(text)
		if got := l.Bytes(); err != nil || got != want {
			t.Errorf("%s: got %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "512", "512m", "-1GB", "GB", "99999999999GB"} {
		if new(Limit).Set(text) == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
