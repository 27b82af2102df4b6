package records

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/nonfinite"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file warns of the decimals that Connect's JsonConverter writes. They are strings in base64, so
// they are not aggregated, and a glob takes the scale of one for a measurement.

// WarnOfDecimals warns if some records of a topic of plain JSON have such decimals, and the spec
// would use them.
func (s *Serde) WarnOfDecimals(topic string, records []*kgo.Record) {
	source, _ := s.plan.SourceOf(topic)
	if s.plan.Spec.Sources[source].Format != spec.FormatJSON {
		return
	}
	var used []string
	for _, r := range records {
		for _, path := range decimalsOf(formats.AsJSON(s.plan.Spec.Sources[source], r.Value)) {
			name, inside := strings.CutPrefix(path, "."+s.plan.Spec.Sources[source].Within)
			if name = strings.TrimPrefix(name, "."); inside && !slices.Contains(used, name) && s.uses(source, name) {
				used = append(used, name)
			}
		}
	}
	if len(used) == 0 {
		return
	}
	slices.Sort(used)
	f := finding.New(finding.DecimalsUnread, "Topic %s has decimals that cannot be read as numbers in %s.", topic, fieldList(used)).
		Do("%s.", plainjson.DecimalAdvice)
	s.Problems.Mention(s.atSource(source, f).On(topic).Keyed(used).With("fields", used))
}

// uses reports whether the spec would read a number at a path, or its scale.
func (s *Serde) uses(source int, path string) bool {
	number, _ := s.plan.Opens(source, path, strings.Contains(path, "."))
	scale, _ := s.plan.Opens(source, path+".scale", true)
	return number || scale || slices.ContainsFunc(s.plan.NewLayout(source).Columns, func(c stream.Column) bool {
		return c.Path == path && !c.Form.InTexts() || c.Path == path+".scale"
	})
}

// connectSchema is the schema that the JsonConverter writes beside a payload.
type connectSchema struct {
	Name, Field string
	Fields      []connectSchema
}

// decimalsOf returns the paths of the decimals in a record's value. Each begins with a dot.
func decimalsOf(value []byte) []string {
	var record map[string]any
	var envelope struct{ Schema connectSchema }
	body, _ := plainjson.Body(value)
	if !bytes.Contains(body, []byte("scale")) && !bytes.Contains(body, []byte("Decimal")) {
		return nil // most records, and parsing them is slow
	}
	if objects, ok := plainjson.Objects(body); ok && len(objects) > 0 {
		body = objects[0]
	}
	body = nonfinite.Strict(body)
	_, _ = json.Unmarshal(body, &record), json.Unmarshal(body, &envelope) // what cannot be read has no decimals
	envelope.Schema.Field = "payload"
	return appendDecimals(nil, "", record, connectSchema{Fields: []connectSchema{envelope.Schema}})
}

func appendDecimals(paths []string, path string, v any, schema connectSchema) []string {
	members, _ := v.(map[string]any)
	_, isString := v.(string)
	_, hasScale := members["scale"].(float64)
	_, hasValue := members["value"].(string)
	if isString && strings.HasSuffix(schema.Name, "connect.data.Decimal") || len(members) == 2 && hasScale && hasValue {
		return append(paths, path)
	}
	for name, inner := range members {
		var of connectSchema
		if i := slices.IndexFunc(schema.Fields, func(f connectSchema) bool { return f.Field == name }); i >= 0 {
			of = schema.Fields[i]
		}
		paths = appendDecimals(paths, path+"."+name, inner, of)
	}
	return paths
}
