package stream

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"github.com/aggrun/aggrun/internal/stabletext"
)

// Placeholder stands for the source topic in sink.topic. {1}, {2}... stand for what the groups
// of the source's regex captured.
const Placeholder = "{topic}"

// Captures are the placeholders {1}, {2}... of sink.topic.
var Captures = regexp.MustCompile(`\{[1-9][0-9]*\}`)

// OutputName is the name that an operation of a field has in the output record by default (see Naming):
// <operation>_<field>. Dots and brackets of a path become underscores, so the mean of wave[3].x
// is mean_wave_3_x. It is a valid Avro name if op begins like one.
func OutputName(op, field string) string {
	return op + "_" + plain(strings.ReplaceAll(field, "]", ""))
}

// AvroName makes a valid Avro name of any text, such as the name of a topic. Characters that a
// name cannot have become underscores, and a leading digit gets one before it. Letters of other scripts
// than Latin become their numbers, so that two words do not become the same.
func AvroName(text string) string {
	name := plain(text)
	if name == "" || '0' <= name[0] && name[0] <= '9' {
		return "_" + name
	}
	return name
}

// plain keeps the letters, digits and underscores of an Avro name, and replaces all other characters. A letter that a
// new release of Go comes to know stays an underscore, or an upgrade would rename the fields of results.
func plain(text string) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9':
			b.WriteRune(r)
		case stabletext.Knows(r) && unicode.IsLetter(r) && !unicode.In(r, unicode.Latin, unicode.Common):
			fmt.Fprintf(&b, "u%04x", r)
		default:
			b.WriteByte('_')
		}
	}
	return b.String()
}
