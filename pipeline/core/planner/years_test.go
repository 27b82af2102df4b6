package planner

import (
	"reflect"
	"testing"
)

func TestAYearIsTwelveMonths(t *testing.T) {
	for years, months := range map[string]string{"1y": "12mo", "10y": "120mo"} {
		of := func(size string) *Plan {
			return planOf(t, "source: t, operations: mean, window: {size: "+size+", timezone: Europe/Berlin}")
		}
		a, b := of(years), of(months)
		if a.Version() != b.Version() || a.Settings != b.Settings || a.SnapshotLabel("t") != b.SnapshotLabel("t") {
			t.Errorf("%s and %s have different hashes", years, months)
		}
		if !reflect.DeepEqual(a.Windows, b.Windows) {
			t.Errorf("%s and %s have different windows", years, months)
		}
	}
}
