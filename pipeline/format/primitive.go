package format

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// This file recognises the values of Kafka's serializers for numbers and booleans. They write big-endian bytes and nothing
// else, so a small number begins with 0x00, just as a schema id does. aggrun cannot read such values, but its messages
// should not send the user looking for a registry.

// primitiveSerializers are Kafka's serializers by the size of their values.
var primitiveSerializers = map[int]string{
	1: "BooleanSerializer", 2: "ShortSerializer", 4: "IntegerSerializer or FloatSerializer", 8: "LongSerializer or DoubleSerializer",
}

// PrimitiveRemedy completes a message about such values.
const PrimitiveRemedy = "aggrun cannot read binary values without a schema, so have the producer write them as text, " +
	"for example with StringSerializer, and read them with `format: json` as the field " + BareField

// PrimitiveSerializer returns the serializers that may have written some values, or "". They all have the same size, and at
// least one begins with 0x00. isSure is false if every value may instead be a schema id with a body of three bytes.
func PrimitiveSerializer(values ...[]byte) (names string, isSure bool) {
	beginsWithZero := func(v []byte) bool { return len(v) > 0 && v[0] == 0 }
	hasOtherSize := func(v []byte) bool { return len(v) != len(values[0]) }
	if !slices.ContainsFunc(values, beginsWithZero) || slices.ContainsFunc(values, hasOtherSize) {
		return "", false
	}
	names = primitiveSerializers[len(values[0])]
	// Registries count their ids from 1.
	lacksID := func(v []byte) bool { return len(v) < HeaderSize || v[0] != 0 || binary.BigEndian.Uint32(v[1:]) == 0 }
	return names, names != "" && slices.ContainsFunc(values, lacksID)
}

// PrimitiveError returns the error of a single value that surely is from such a serializer, and otherwise nil.
func PrimitiveError(value []byte) error {
	names, isSure := PrimitiveSerializer(value)
	if !isSure {
		return nil
	}
	return fmt.Errorf("the value begins with byte 0x00, and seems to be from Kafka's %s; %s", names, PrimitiveRemedy)
}
