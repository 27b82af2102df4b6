package loglines

// This file deals with zones that are given by name, which aggrun does not read. Leaving such a name out would shift
// every time by hours, so the expression replaces it by its offset, or else the time is not used.

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// zoneOffsets has the usual names of each zone, because a sample from the winter has to work in the summer too. Names
// with several common meanings, such as CST and IST, are left out.
var zoneOffsets = []map[string]string{
	{"CET": "+0100", "CEST": "+0200"},
	{"EET": "+0200", "EEST": "+0300"},
	{"EST": "-0500", "EDT": "-0400"},
	{"MST": "-0700", "MDT": "-0600"},
	{"PST": "-0800", "PDT": "-0700"},
	{"AEST": "+1000", "AEDT": "+1100"},
	{"NZST": "+1200", "NZDT": "+1300"},
	{"JST": "+0900"},
	{"KST": "+0900"},
}

// knownZones returns a pattern for the names that can be read.
func knownZones() string {
	names := []string{"UTC", "GMT"}
	for _, zone := range zoneOffsets {
		names = append(names, slices.Sorted(maps.Keys(zone))...)
	}
	return strings.Join(names, "|")
}

// withOffsets wraps a locator so that it replaces the names of the candidate's zones.
func (c candidate) withOffsets(locator string) string {
	for _, zone := range zoneOffsets {
		if !slices.ContainsFunc(c, func(m mention) bool { return zone[m.zoneText()] != "" }) {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(zone)) {
			locator = fmt.Sprintf("replace(%s, %q, %q)", locator, " "+name, " "+zone[name])
		}
	}
	return locator
}

var (
	// strayZone matches what may be a zone or a half of the day, either right after a time or under a key of its own.
	strayZone = regexp.MustCompile(`^[^\w+]{0,3}(?:[A-Z]{2,4}T|MSK|MES?Z|WIB|WITA|[AP]M|[ap]\.m|[-+][01]?\d:?[03]0|` +
		`(?:Africa|America|Asia|Atlantic|Australia|Europe|Pacific|US)/\w+|(?:[A-Z][a-z]+ )+Time)\b|\b(?:tz|timezone)=`)
	// harmless matches the words of logs that strayZone would take for a zone, and the zones that are UTC.
	harmless = regexp.MustCompile(`\b(?:GMT|GET|PUT|POST|SET|CRIT|ALERT|AUDIT|START|INIT|EXIT|EVENT|TEST|HOST|ROOT|NET|OUT|INPUT|00:?00)$`)
)

// hasUnclearZone reports whether the lines say something about their zone that the expression would not read, or
// whether what looks like an offset changes so often that it may be a measurement, as in "12:00:00 -12".
func (c candidate) hasUnclearZone() bool {
	hasStray := func(m mention) bool {
		stray := strayZone.FindString(m.after)
		return m.isLocal() && stray != "" && !harmless.MatchString(stray)
	}
	mayBeNumber := func(m mention) bool { return len(m.zone) == len(" -12") && isDigit(m.zone[2]) }
	varies := len(distinct(c, mention.zoneText)) > 2 || slices.ContainsFunc(c, mention.isLocal)
	return mostly(c, hasStray) || varies && slices.ContainsFunc(c, mayBeNumber)
}
