package finding

import (
	"log/slog"

	"github.com/aggrun/aggrun/internal/advice"
)

// Remedy is the value of an attribute that has what to write in the spec. The log shows only that. A
// finding ends with it, and not in parentheses, so that it can be copied.
type Remedy struct {
	Problem string // the message of the line, without its advice
	Advice  string // a sentence that leads to Write
	Write   advice.Advice
}

// LogValue implements slog.LogValuer.
func (r Remedy) LogValue() slog.Value { return slog.StringValue(r.Write.String()) }
