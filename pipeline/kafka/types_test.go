package kafka_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

const (
	climateType = `{"type":"record","name":"Climate","fields":[{"name":"data","type":{"type":"record","name":"Data","fields":[{"name":"temp","type":"double"}]}}]}`
	doorType    = `{"type":"record","name":"Door","fields":[{"name":"open","type":"boolean"}]}`
)

// typesBy returns what a climate record and a door record begin with, for each way to register them.
var typesBy = map[string]func(w *world.World) (climate, door []byte){
	"record names": func(w *world.World) (_, _ []byte) {
		return world.Framed(w.Subject("Climate", climateType).ID), world.Framed(w.Subject("Door", doorType).ID)
	},
	"versions": func(w *world.World) (_, _ []byte) {
		return world.Framed(w.Register(climateType, "mount")), world.Framed(w.Register(doorType, "mount"))
	},
	"union": func(w *world.World) (_, _ []byte) {
		id := w.Register("["+climateType+","+doorType+"]", "mount")
		return world.Framed(id, 0), world.Framed(id, 2)
	},
}

// The result is the same whether the wanted type comes last, or is not among the last records at all.
func TestSeveralRecordTypes(t *testing.T) {
	for name, register := range typesBy {
		for _, source := range []string{", fields: data.temp, where: data.temp != nil, map: {data.temp: temp}", ", within: data, fields: temp, where: '!($record.open ?? false)'"} {
			for _, after := range []int{0, 20} {
				t.Run(fmt.Sprint(name, source, after), func(t *testing.T) {
					w := world.NewBare(t, "mount")
					climate, door := register(w)
					w.PutRaw(nil, append(door, 1))
					w.PutRaw(nil, append(climate, world.Double(5)...))
					for range after {
						w.PutRaw(nil, append(door, 1))
					}
					if sum, err := program.RunAll(w, fmt.Sprintf(world.MeansOf, source), 1, true); err != nil || sum.Bad != 0 {
						t.Fatal(sum, err)
					}
					w.WantLines("mount-aggregated", `mount {"count":1,"mean_temp":5,"time":0.5}`)
				})
			}
		}
	}
}

// A misspelt name stops the start if a subject lists all types. Otherwise it gives a warning.
func TestMisspeltAmongRecordTypes(t *testing.T) {
	for name, register := range typesBy {
		w := world.NewBare(t, "mount")
		climate, _ := register(w)
		w.PutRaw(nil, append(climate, world.Double(5)...))
		log, err := program.RunWithLog(w, fmt.Sprintf(world.MeansOf, ", fields: data.tmp"))
		if (err == nil) != (name == "record names") || !strings.Contains(fmt.Sprint(log, err), "has a field data.tmp") {
			t.Errorf("%s: got %v and the log %s", name, err, log)
		}
	}
}

// Null in a union at the top is a tombstone of Kafka Connect.
func TestNullAmongRecordTypes(t *testing.T) {
	w := world.NewBare(t, "mount")
	id := w.Register(`["null",`+world.Record(`{"name":"x","type":"int"}`)+"]", "mount")
	w.PutRaw(nil, world.Framed(id, 0))
	w.PutRaw(nil, world.Framed(id, 2, 6))
	if sum, err := program.RunAll(w, fmt.Sprintf(world.MeansOf, ""), 1, true); err != nil || sum.Filtered != 1 {
		t.Fatal(sum, err)
	}
	w.WantLines("mount-aggregated", `mount {"count":1,"mean_x":3,"time":0.5}`)
}
