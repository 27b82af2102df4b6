package bench

import (
	"fmt"
	"math"
	"strconv"
)

// This file writes records as plain JSON, with the same values as in Avro.

// appendText appends a record as a JSON object.
func (e *Encoder) appendText(dst []byte, ms int64, key int64) []byte {
	dst = appendNumber(append(dst, `{"time":`...), float64(ms)/1e3)
	if e.keyed {
		dst = strconv.AppendInt(append(dst, `,"`+keyField+`":`...), key, 10)
	}
	for i := range e.fields {
		f := &e.fields[i]
		dst = append(append(append(dst, `,"`...), f.name...), `":`...)
		dst = texts[f.kind.name](dst, e.value(f))
	}
	return append(dst, '}')
}

// texts append a value of each kind for the number x, the same as in Avro.
var texts = map[string]func(dst []byte, x float64) []byte{
	"int":     func(dst []byte, x float64) []byte { return strconv.AppendInt(dst, int64(x*1e3), 10) },
	"long":    func(dst []byte, x float64) []byte { return strconv.AppendInt(dst, int64(x*1e9), 10) },
	"float":   func(dst []byte, x float64) []byte { return appendNumber(dst, float64(float32(x))) },
	"double":  appendNumber,
	"boolean": func(dst []byte, x float64) []byte { return strconv.AppendBool(dst, int64(x*1e3)&1 == 1) },
	"string":  appendState,
	"enum":    appendState,
	"nullable": func(dst []byte, x float64) []byte {
		if int64(x*1e3)%10 == 0 {
			return append(dst, "null"...)
		}
		return appendNumber(dst, x)
	},
	"nested": func(dst []byte, x float64) []byte {
		return append(appendNumber(append(dst, `{"x":`...), x), `,"n":1}`...)
	},
}

func appendNumber(dst []byte, x float64) []byte { return strconv.AppendFloat(dst, x, 'f', -1, 64) }

func appendState(dst []byte, x float64) []byte {
	return fmt.Appendf(dst, "%q", states[int64(math.Abs(x)*1e3)%int64(len(states))])
}
