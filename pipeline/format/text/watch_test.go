package text

import "testing"

func TestSeveralEvents(t *testing.T) {
	for body, want := range map[string]bool{
		"Dec 24 18:00:00 web1 sshd: bye\r\nDec  4 18:00:01 db cron[7]: ran":  true,
		"10.0.0.1 - - [24/Dec/2025:18:00:00]\n192.0.2.17 - ada [24/Dec/2025": true,
		"21.5\n-3": true,
		"a,1\nb,2": true,
		"21.5":     false,
		"2025-12-24 18:00:00 ERROR failed\n\tat Main.run(Main.java:7)": false,
		"Traceback (most recent call last):\n  File \"a.py\", line 1":  false,
		"the disk is nearly full\nplease remove some old files":        false,
	} {
		if got := hasSeveralEvents([]byte(body)); got != want {
			t.Errorf("%q: got %v, want %v", body, got, want)
		}
	}
}
