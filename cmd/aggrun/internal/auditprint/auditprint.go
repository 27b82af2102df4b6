// Package auditprint prints the report of `aggrun audit`. JSON has every finding, and is written as they come. Text has the
// first few of each kind (text.go), with a line for each (lines.go).
package auditprint

import (
	"encoding/json"
	"io"

	"github.com/aggrun/aggrun/pipeline/command/audit"
)

// Printer takes the results of an audit, and then its summary.
type Printer interface {
	Result(*audit.Result) error
	Summary(*audit.Summary) error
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

func (p jsonPrinter) Result(r *audit.Result) error { return p.Encode(r) }

func (p jsonPrinter) Summary(s *audit.Summary) error {
	return p.Encode(map[string]*audit.Summary{"summary": s})
}
