package main

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// judge checks that all runs of a query write the same results, in any order.
type judge struct {
	first    []string // the results of the first run, as JSON
	accepted []uint64 // the digests of the runs that were found equal to it
}

// check compares the results of a run with those of the first one. Parsing a million results takes longer than
// computing them, so a run that wrote the same bytes as an accepted one is recognised by its digest.
func (j *judge) check(results []string) error {
	if len(results) == 0 {
		return errors.New("there are no results")
	}
	sum := digest(results)
	if slices.Contains(j.accepted, sum) {
		return nil
	}
	if j.first == nil {
		j.first = results
	} else if err := compare(results, j.first); err != nil {
		return err
	}
	j.accepted = append(j.accepted, sum)
	return nil
}

// digest adds up the hashes of the results, so that their order does not matter.
func digest(results []string) (sum uint64) {
	for _, r := range results {
		hash := sha256.Sum256([]byte(r))
		sum += binary.BigEndian.Uint64(hash[:])
	}
	return sum
}

func compare(results, first []string) error {
	if len(results) != len(first) {
		return fmt.Errorf("there are %d results, but aggrun's first run wrote %d", len(results), len(first))
	}
	got, err := sortedRows(results)
	if err != nil {
		return err
	}
	want, err := sortedRows(first)
	if err != nil {
		return err
	}
	for i := range want {
		if !got[i].equal(want[i]) {
			return fmt.Errorf("found the result %+v where aggrun's first run has %+v", got[i], want[i])
		}
	}
	return nil
}

// row is a result in a form that does not depend on the program that wrote it.
type row struct {
	exact   string  // the window, the group and all values except the average, as JSON with sorted keys
	average float64 // the avg_price of q17, whose last digits depend on how it is computed
}

func (r row) equal(other row) bool {
	return r.exact == other.exact && math.Abs(r.average-other.average) <= 1e-12*other.average
}

func sortedRows(results []string) ([]row, error) {
	rows := make([]row, len(results))
	for i, result := range results {
		r, err := parseRow(result)
		if err != nil {
			return nil, fmt.Errorf("cannot parse the result %s: %w", result, err)
		}
		rows[i] = r
	}
	slices.SortFunc(rows, func(a, b row) int { return strings.Compare(a.exact, b.exact) })
	return rows, nil
}

func parseRow(result string) (row, error) {
	var fields map[string]any
	if err := json.Unmarshal([]byte(result), &fields); err != nil {
		return row{}, err
	}
	// Except for sessions, aggrun describes a window by its middle and its size.
	middle, hasMiddle := fields["time"].(float64)
	size, hasSize := fields["window_size"].(float64)
	if hasMiddle && hasSize && fields["window_start"] == nil {
		fields["window_start"] = middle - size/2
		fields["window_end"] = middle + size/2
	}
	for _, bound := range []string{"window_start", "window_end"} {
		ms, err := milliseconds(fields[bound])
		if err != nil {
			return row{}, fmt.Errorf("%s: %w", bound, err)
		}
		fields[bound] = ms
	}
	// These fields are part of every result of aggrun, but not of the queries.
	for _, name := range []string{"time", "window_size", "count"} {
		delete(fields, name)
	}
	average, hasAverage := fields["avg_price"].(float64)
	if hasAverage {
		delete(fields, "avg_price")
	}
	exact, err := json.Marshal(fields)
	return row{string(exact), average}, err
}

// milliseconds reads a time, which aggrun writes as seconds since the epoch and Flink as text.
func milliseconds(value any) (int64, error) {
	if seconds, ok := value.(float64); ok {
		return int64(math.Round(seconds * 1e3)), nil
	}
	t, err := time.Parse(time.DateTime, fmt.Sprint(value))
	return t.UnixMilli(), err
}
