package plainjson

import (
	"encoding/json"
	"fmt"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// This file reads a value that stands alone, such as 21.5 from an MQTT bridge, as the field value. Only
// a spec that would read that field takes it: for any other, such a record is more likely damaged.

// bareRule says which bare values a spec takes.
type bareRule struct{ numbers, booleans, others bool }

func bareRuleOf(r format.Request) bareRule {
	named, open := format.NamesBare(r.Columns), false
	if r.Open != nil {
		open, _ = r.Open(format.BareField, false)
	}
	return bareRule{numbers: named || open, booleans: open && r.Booleans, others: named}
}

// isBare reports whether a text is one number, string, true or false.
func isBare(text []byte) bool {
	if text = trim(text); len(text) == 0 || text[0] == '{' || text[0] == '[' {
		return false
	}
	_, number := scan.ParseNumber(text)
	return string(text) != "null" && (number || json.Valid(text))
}

// isLineOfText reports whether a body that is not JSON looks like a line of a log, rather than like a damaged record.
func isLineOfText(body []byte) bool {
	const shortest = 16 // bytes
	return len(body) >= shortest && !Recognize(body) && !json.Valid(body) && format.IsReadable(body)
}

func (d *Decoder) bareRecord(t *format.Cursor, body []byte) error {
	_, isNumber := scan.ParseNumber(body)
	isBoolean := string(trim(body)) == "true" || string(trim(body)) == "false"
	isTaken := d.bare.others || isNumber && d.bare.numbers || isBoolean && d.bare.booleans
	if !isTaken {
		return fmt.Errorf("%.40q is not a JSON object; to read a bare value, refer to it in the spec as the field %q", trim(body), format.BareField)
	}
	from := len(t.Out.Arena) // columns may be views of it
	t.Out.Arena = append(append(append(t.Out.Arena, `{"`+format.BareField+`":`...), body...), '}')
	return d.record(t, t.Out.Arena[from:len(t.Out.Arena):len(t.Out.Arena)])
}
