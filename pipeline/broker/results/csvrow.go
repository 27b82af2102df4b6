package results

import "io"

// WriteCSVRow writes one line of comma-separated values, by the rules of [CSV] but without its columns for the topic and
// the key. The values have the types of Record.Values.
func WriteCSVRow(w io.Writer, values []any) error {
	cells := make([]string, len(values))
	for i := range values {
		cells[i] = field(&Record{Names: []string{""}, Values: values[i : i+1]}, 0)
	}
	return NewCSV(w, nil).writeRow(cells)
}
