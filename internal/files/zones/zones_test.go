package zones

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func hoursAhead(t *testing.T, s search, name string) int {
	t.Helper()
	zone, err := s.load(name)
	if err != nil {
		t.Fatal(err)
	}
	_, ahead := time.Date(2026, 12, 1, 0, 0, 0, 0, zone).Zone()
	return ahead / 3600
}

// These have changed their rules since the data of Go 1.26.
func TestRulesOf2026(t *testing.T) {
	for name, want := range map[string]int{"America/Vancouver": -7, "America/Edmonton": -6, "Africa/Casablanca": 0, "Canada/Pacific": -7} {
		if got := hoursAhead(t, search{BuiltIn()}, name); got != want {
			t.Errorf("%s is %d hours ahead of UTC in December 2026, want %d", name, got, want)
		}
	}
}

// folderOf returns data of a release in which Vancouver has the time of Tokyo.
func folderOf(t *testing.T, version string) string {
	t.Helper()
	dir := t.TempDir()
	tokyo, err := fs.ReadFile(BuiltIn().files, "Asia/Tokyo")
	for _, err := range []error{
		err, os.Mkdir(filepath.Join(dir, "America"), 0o755), os.WriteFile(filepath.Join(dir, "America", "Vancouver"), tokyo, 0o644),
		os.WriteFile(filepath.Join(dir, "tzdata.zi"), []byte(version), 0o644),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestWhichDataIsUsed(t *testing.T) {
	older, newer, unknown, own := folderOf(t, "# version 2025b\n"), folderOf(t, "# version 2999a\n"), folderOf(t, ""), BuiltIn().String()
	f := func(zoneinfo, machine string, vancouver int, said string) {
		t.Helper()
		s := searchOf(zoneinfo, machine)
		if got := hoursAhead(t, s, "America/Vancouver"); got != vancouver || s.String() != said || hoursAhead(t, s, "Europe/Berlin") != 1 {
			t.Errorf("Vancouver is %d hours ahead by %s; want %d by %s", got, s, vancouver, said)
		}
	}
	none := filepath.Join(older, "none")
	f("", none, -7, own)
	f("", older, -7, own)
	f("", unknown, -7, own)
	f("", newer, 9, "2999a ("+newer+")")
	f(newer, older, 9, "2999a (ZONEINFO="+newer+")")
	f(older, none, 9, "2025b (ZONEINFO="+older+"), falling back to "+own+" for missing zones")
	f(none, none, -7, "of an unknown release (ZONEINFO="+none+"), falling back to "+own+" for missing zones")
	f("zoneinfo.zip", newer, -7, BuiltIn().Release+" (ZONEINFO=zoneinfo.zip), falling back to 2999a ("+newer+") for missing zones")
}
