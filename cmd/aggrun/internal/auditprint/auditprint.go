// Package auditprint prints the report of `aggrun audit`. JSON has every finding, and is written as they come. Text has the
// first few of each kind (text.go), with a line for each (lines.go).
package auditprint

import (
	"encoding/json"
	"io"

	"github.com/aggrun/aggrun/internal/commandapi/auditapi"
)

// Printer takes the results of an audit, and then its summary.
type Printer interface {
	Result(*auditapi.Result) error
	Summary(*auditapi.Summary) error
}

// New returns the printer of a format, which is text or json.
func New(out io.Writer, format string) Printer {
	if format == "json" {
		encoder := json.NewEncoder(out)
		encoder.SetEscapeHTML(false)
		return jsonPrinter{encoder}
	}
	return &textPrinter{out: out, kinds: map[string][]*kind{}}
}

type jsonPrinter struct{ *json.Encoder }

func (p jsonPrinter) Result(r *auditapi.Result) error { return p.Encode(r) }

func (p jsonPrinter) Summary(s *auditapi.Summary) error {
	return p.Encode(map[string]*auditapi.Summary{"summary": s})
}
