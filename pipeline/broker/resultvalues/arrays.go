package resultvalues

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file takes the results of [:] apart. An array can have thousands of elements, so its name alone would not tell a
// user where it is wrong. Lists are short, and are always taken as a whole.

// IsArray reports whether a field is a result of [:] that is not null.
func IsArray(plan *planner.Plan, f Field) bool {
	if f.IsString || !bytes.HasPrefix(f.Text, []byte("[")) {
		return false
	}
	_, isArray := operationOf(plan, f.Name)
	return isArray
}

// elementsOf returns nil unless a field IsArray.
func elementsOf(plan *planner.Plan, f Field) (elements []json.RawMessage) {
	if !IsArray(plan, f) || json.Unmarshal(f.Text, &elements) != nil {
		return nil
	}
	return elements
}

// DifferingPaths says where two versions of a field differ that are not Equal. If both are arrays, these are paths such as
// mean_wave_each[3], including those of the elements that only one has. Otherwise it is the name of the field.
func DifferingPaths(plan *planner.Plan, a, b Field) (paths []string) {
	inA := elementsOf(plan, a)
	inB := elementsOf(plan, b)
	if len(inA) == 0 || len(inB) == 0 {
		return []string{a.Name}
	}
	for i := range max(len(inA), len(inB)) {
		isInBoth := i < min(len(inA), len(inB))
		if !isInBoth || !Equal(Value{Text: inA[i]}, Value{Text: inB[i]}) {
			paths = append(paths, fmt.Sprintf("%s[%d]", a.Name, i))
		}
	}
	return paths
}

// Flattened returns fields as line protocol has them, with one such as mean_wave_each_3 for each finite element.
func Flattened(plan *planner.Plan, fields []Field) (flat []Field) {
	for _, f := range fields {
		elements := elementsOf(plan, f)
		if elements == nil {
			flat = append(flat, f)
		}
		for i, element := range elements {
			if isNumber(element) {
				flat = append(flat, Field{Name: arrayfield.WithPosition(f.Name, i), Value: Value{Text: element}})
			}
		}
	}
	return flat
}
