package kafka

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

// runWithLog is runSpec for one worker, and returns its log.
func (w *world) runWithLog(text string) (string, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), patient)
	defer cancel()
	var log bytes.Buffer
	cfg := w.config("w")
	cfg.UntilEnd, cfg.CloseOpen, cfg.Log = true, true, slog.New(slog.NewTextHandler(&log, nil))
	_, err := Run(ctx, cfg, []*planner.Plan{testkit.Parsed(w.t, text)})
	return log.String(), err
}

const (
	climateType = `{"type":"record","name":"Climate","fields":[{"name":"data","type":{"type":"record","name":"Data","fields":[{"name":"temp","type":"double"}]}}]}`
	doorType    = `{"type":"record","name":"Door","fields":[{"name":"open","type":"boolean"}]}`
)

// typesBy returns what a climate record and a door record begin with, for each way to register them.
var typesBy = map[string]func(w *world) (climate, door []byte){
	"record names": func(w *world) (_, _ []byte) {
		return framed(w.subject("Climate", climateType).ID), framed(w.subject("Door", doorType).ID)
	},
	"versions": func(w *world) (_, _ []byte) {
		return framed(w.register(climateType, "mount")), framed(w.register(doorType, "mount"))
	},
	"union": func(w *world) (_, _ []byte) {
		id := w.register("["+climateType+","+doorType+"]", "mount")
		return framed(id, 0), framed(id, 2)
	},
}

// The result is the same whether the wanted type comes last, or is not among the last records at all.
func TestSeveralRecordTypes(t *testing.T) {
	for name, register := range typesBy {
		for _, source := range []string{", fields: data.temp, where: data.temp != nil, map: {data.temp: temp}", ", within: data, fields: temp, where: '!($record.open ?? false)'"} {
			for _, after := range []int{0, 20} {
				t.Run(fmt.Sprint(name, source, after), func(t *testing.T) {
					w := bareWorld(t, "mount")
					climate, door := register(w)
					w.putRaw(nil, append(door, 1))
					w.putRaw(nil, append(climate, double(5)...))
					for range after {
						w.putRaw(nil, append(door, 1))
					}
					if sum, err := w.runAll(fmt.Sprintf(meansOf, source), 1, true); err != nil || sum.Bad != 0 {
						t.Fatal(sum, err)
					}
					w.wantLines("mount-aggregated", `mount {"count":1,"mean_temp":5,"time":0.5}`)
				})
			}
		}
	}
}

// A misspelt name stops the start if a subject lists all types. Otherwise it gives a warning.
func TestMisspeltAmongRecordTypes(t *testing.T) {
	for name, register := range typesBy {
		w := bareWorld(t, "mount")
		climate, _ := register(w)
		w.putRaw(nil, append(climate, double(5)...))
		log, err := w.runWithLog(fmt.Sprintf(meansOf, ", fields: data.tmp"))
		if (err == nil) != (name == "record names") || !strings.Contains(fmt.Sprint(log, err), "has a field data.tmp") {
			t.Errorf("%s: got %v and the log %s", name, err, log)
		}
	}
}

// Null in a union at the top is a tombstone of Kafka Connect.
func TestNullAmongRecordTypes(t *testing.T) {
	w := bareWorld(t, "mount")
	id := w.register(`["null",`+record(`{"name":"x","type":"int"}`)+"]", "mount")
	w.putRaw(nil, framed(id, 0))
	w.putRaw(nil, framed(id, 2, 6))
	if sum, err := w.runAll(fmt.Sprintf(meansOf, ""), 1, true); err != nil || sum.Filtered != 1 {
		t.Fatal(sum, err)
	}
	w.wantLines("mount-aggregated", `mount {"count":1,"mean_x":3,"time":0.5}`)
}
