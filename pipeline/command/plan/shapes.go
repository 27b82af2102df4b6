package plan

import (
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the fields that records of plain JSON have.

func valuesOfTail(tail *cluster.Tail) (values [][]byte) {
	if tail == nil {
		return nil
	}
	for _, r := range tail.Records {
		if len(r.Value) > 0 {
			values = append(values, r.Value)
		}
	}
	return values
}

// oneOfEachShape leaves out the records that differ from an earlier one only in their numbers and
// strings. Most do, and to parse them all would take longer than the trial.
func oneOfEachShape(source spec.Source, tail *cluster.Tail) (values [][]byte) {
	var shapes plainjson.Shapes
	for _, value := range valuesOfTail(tail) {
		if value = formats.AsJSON(source, value); shapes.IsNew(value) {
			values = append(values, value)
		}
	}
	return values
}

// numbersIn returns the paths of the numbers in records of plain JSON, or those of the arrays of numbers unless e is NoElements.
func numbersIn(values [][]byte, source spec.Source, e stream.Elementwise) (paths []string) {
	for _, value := range values {
		for _, object := range objectsIn(value) {
			for _, l := range plainjson.Leaves(object, source.Within) {
				isNumber := l.IsPlain(source.Booleans)
				switch array, isElement := planner.FlatArray(l); {
				case isNumber && e == stream.NoElements && !l.InArray():
					paths = append(paths, l.First())
				case isNumber && e != stream.NoElements && isElement:
					paths = append(paths, array.Name())
				}
			}
		}
	}
	return paths
}

func objectsIn(value []byte) [][]byte {
	body, _ := plainjson.Body(value) // after an error it is empty
	if objects, ok := plainjson.Objects(body); ok {
		return objects
	}
	return [][]byte{body}
}
