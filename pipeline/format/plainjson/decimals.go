package plainjson

import (
	"bytes"
	"encoding/base64"

	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// DecimalAdvice says how to get numbers instead of the decimals that Connect's JsonConverter writes.
const DecimalAdvice = "Kafka Connect writes decimals in base64: set decimal.handling.mode=double in Debezium, " +
	"or decimal.format=NUMERIC in the JsonConverter of another connector, or use Avro"

// decimalHint returns the advice, for the end of a message, if a value in a record of JSON that should
// be a number looks like such a decimal.
func decimalHint(found *scan.Value, text, record []byte) string {
	has := func(part string) bool { return bytes.Contains(record, []byte(part)) }
	_, err := base64.StdEncoding.DecodeString(string(text))
	switch {
	case found.Kind == scan.Nest && has(`"scale"`) && has(`"value"`):
	case found.Kind == scan.Text && err == nil && (bytes.HasSuffix(text, []byte("=")) || has("org.apache.kafka.connect.data.Decimal")):
	default:
		return ""
	}
	return "; " + DecimalAdvice
}
