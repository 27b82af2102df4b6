package zones

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestOffsetsAreRefusedWithTheirZones(t *testing.T) {
	for name, want := range map[string]string{
		"GMT-08:00": "Etc/GMT+8,", "UTC+2": "Etc/GMT-2,", "utc +0100": "Etc/GMT-1,", "-03": "Etc/GMT+3,", "UTC\u221205:00": "Etc/GMT+5,",
		"+00:00": "write UTC.", "+05:30": "Asia/Kolkata", "UTC+15": "Asia/Kolkata", "Berlin": "exact name",
	} {
		if _, err := Parse(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
	for hours := -12; hours <= 14; hours++ {
		_, err := Parse(fmt.Sprintf("GMT%+03d:00", hours))
		_, proposed, _ := strings.Cut(err.Error(), "write ")
		zone, err := Load(proposed[:max(0, strings.IndexAny(proposed, ",."))])
		if err != nil {
			t.Fatal(err)
		}
		if _, ahead := time.Unix(0, 0).In(zone).Zone(); ahead != hours*3600 {
			t.Errorf("%s is proposed for an offset of %d hours", zone, hours)
		}
	}
}
