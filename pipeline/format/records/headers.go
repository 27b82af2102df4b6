package records

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file fills the columns of headers, such as $header.device.

// headerOf returns a header as a string, or nil if it is missing or null. Of several with one name the last
// counts, as in Kafka's Headers.lastHeader. Bytes that are not UTF-8 are written as those of a key.
func headerOf(r *kgo.Record, name string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == name {
			return textOfBytes(h.Value)
		}
	}
	return nil
}

// readHeaders fills a row's columns of headers. The error says that a header holds no event time.
func readHeaders(columns []stream.Column, r *kgo.Record, row int, b *stream.Batch) (err error) {
	for _, c := range columns {
		if !stream.IsHeader(c.Path) {
			continue
		}
		text := headerOf(r, c.Path[len(stream.InHeader):])
		if from := len(b.Arena); text != nil && c.Form != stream.Text {
			b.Arena = stream.AppendKeyText(b.Arena, text)
			text = b.Arena[from:len(b.Arena):len(b.Arena)]
		}
		if c.Form != stream.Time {
			b.Texts[c.Slot][row] = text
		} else if b.Times[row], err = (format.Clock{Tick: format.Ticks[c.Unit], Zone: c.Zone, Stamp: stampOf(r)}).OfValue(text); err != nil {
			return fmt.Errorf("%s: %w", c.Path, err)
		}
	}
	return nil
}
