package records

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file reads the first fields of a result. It needs no registry.

// ResultHead has the fields with which the results of aggrun and of kafka-aggregator begin.
type ResultHead struct {
	Time, WindowSize float64 // in seconds
	Count            int64
}

// HeadOf returns the first fields of a result, or zeros. It does not decode the rest.
func HeadOf(r *kgo.Record) ResultHead {
	_, body, err := format.Header(r.Value)
	if err != nil {
		text, _ := PlainResult(r)
		return ResultHead{
			Time:       numberAfter(text, `"time"`),
			WindowSize: numberAfter(text, `"window_size"`),
			Count:      int64(numberAfter(text, `"count"`)),
		}
	}
	if len(body) < 16 {
		return ResultHead{}
	}
	count, _ := binary.Varint(body[16:]) // Avro writes a long as Go writes a varint.
	return ResultHead{
		Time:       math.Float64frombits(binary.LittleEndian.Uint64(body)),
		WindowSize: math.Float64frombits(binary.LittleEndian.Uint64(body[8:])),
		Count:      count,
	}
}

// numberAfter returns the number after the first occurrence of a key in JSON, or 0.
func numberAfter(text []byte, key string) float64 {
	_, rest, _ := bytes.Cut(text, []byte(key))
	end := slices.IndexFunc(rest, func(c byte) bool { return c == ',' || c == '}' })
	_, number, _ := bytes.Cut(rest[:max(0, end)], []byte(":"))
	n, _ := strconv.ParseFloat(string(bytes.TrimSpace(number)), 64)
	return n
}
