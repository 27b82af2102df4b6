package otlp

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// This file converts records with OpenTelemetry's own definitions: from OTLP's JSON and back, and from
// Protobuf that is written in an unusual way.

// toUsual returns a value in Protobuf as exporters write it, or says what is wrong with it.
func toUsual(value []byte) ([]byte, error) {
	if isJSON(value) { // The library would refuse the whole record for one string that is not UTF-8.
		value = escapeInvalid(value)
	}
	data, err := parse(value)
	if err != nil {
		return nil, err
	}
	return proto.Marshal(data)
}

// toJSON writes some of what toUsual has made of a value in JSON.
func toJSON(usual []byte) []byte {
	data := &metrics.MetricsData{}
	_ = proto.Unmarshal(usual, data) // the library has written it
	text, _ := protojson.MarshalOptions{UseEnumNumbers: true}.Marshal(data)
	var compact bytes.Buffer
	_ = json.Compact(&compact, text) // the library varies its spaces
	return compact.Bytes()
}

// parse reads a value in Protobuf or in OTLP's JSON. The request of an exporter has the same fields as
// MetricsData.
func parse(value []byte) (*metrics.MetricsData, error) {
	data := &metrics.MetricsData{}
	var err error
	if isJSON(value) {
		err = protojson.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: maxDepth}.Unmarshal(value, data)
	} else {
		err = proto.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: maxDepth}.Unmarshal(value, data)
	}
	if err != nil {
		// The library varies the space after its name on purpose, and a reason must not depend on the build.
		return nil, fmt.Errorf("the value is not OTLP metrics: %s", strings.TrimSpace(strings.TrimPrefix(err.Error(), "proto:")))
	}
	return data, check(data)
}

// isJSON cannot go by the first character that is no space: Protobuf begins with a line end, and a
// length that may be {.
func isJSON(value []byte) bool {
	return bytes.HasPrefix(value, []byte("{")) || bytes.HasPrefix(bytes.TrimSpace(value), []byte("{")) && json.Valid(value)
}

// check refuses other messages. Protobuf skips the fields that do not fit, so they are read without an error.
func check(data *metrics.MetricsData) error {
	if len(data.ResourceMetrics) == 0 {
		return errors.New("the value is not OTLP metrics: it has no resourceMetrics")
	}
	for _, r := range data.ResourceMetrics {
		for _, s := range r.ScopeMetrics {
			if slices.ContainsFunc(s.Metrics, func(m *metrics.Metric) bool { return m.Name == "" }) {
				return errors.New("the value is not OTLP metrics: a metric has no name (logs and traces cannot be read)")
			}
		}
	}
	return nil
}
