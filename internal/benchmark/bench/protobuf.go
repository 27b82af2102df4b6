package bench

import (
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protowire"
)

// This file writes records in Protobuf, as Confluent's serializers do. All fields are doubles.

// The numbers of a message's fields.
const (
	timeNumber protowire.Number = iota + 1
	keyNumber
	firstNumber // of the load's own fields
)

// registered returns the schema of the load's records for a registry.
func (l Load) registered() sr.Schema {
	if l.format() != spec.FormatProtobuf {
		return sr.Schema{Schema: l.schema()}
	}
	fields := []string{fmt.Sprintf("double time = %d;", timeNumber)}
	if l.Keys > 0 {
		fields = append(fields, fmt.Sprintf("int32 %s = %d;", keyField, keyNumber))
	}
	for i, f := range l.fields() {
		fields = append(fields, fmt.Sprintf("double %s = %d;", f.name, int(firstNumber)+i))
	}
	return sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Bench { ` + strings.Join(fields, " ") + " }"}
}

// appendMessage appends the schema id, the index of the first message, and that message.
func (e *Encoder) appendMessage(dst []byte, ms, key int64) []byte {
	dst = append(format.AppendHeader(dst, e.schema), 0)
	dst = appendDouble(protowire.AppendTag(dst, timeNumber, protowire.Fixed64Type), float64(ms)/1e3)
	if e.keyed && key != 0 {
		dst = protowire.AppendVarint(protowire.AppendTag(dst, keyNumber, protowire.VarintType), uint64(key))
	}
	for i := range e.fields {
		dst = appendDouble(protowire.AppendTag(dst, firstNumber+protowire.Number(i), protowire.Fixed64Type), e.value(&e.fields[i]))
	}
	return dst
}
