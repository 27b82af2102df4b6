package otlp

import "github.com/aggrun/aggrun/pipeline/format"

// OTLP requires its strings to be UTF-8, but the collector passes on others, such as a file name in Latin-1 or a value
// that was cut off within a character. One batch holds the metrics of many services, so it must not be lost for that.

// escapeInvalid returns JSON text in which each byte that is not UTF-8 is spelt out, so that a string reads caf\xe9.
func escapeInvalid(text []byte) []byte { return format.EscapeInvalid(text, `\\x`) }
