package main

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/spec"
)

// This file defines the types of flags that are not plain texts, numbers or
// durations.

// The ranges of the flags that describe invented records.
const (
	mostTopics     = 1000
	mostFields     = 1000
	mostPartitions = 100_000
	mostFrequency  = 1e6
	leastRate      = 1e-9 // records a second; at a lower rate, the time between two would overflow
)

// choice is one of a few words.
type choice struct {
	word    string
	allowed []string
}

func (c *choice) String() string { return c.word }
func (c *choice) Type() string   { return strings.Join(c.allowed, "|") }

func (c *choice) Set(text string) error {
	for _, word := range c.allowed {
		if text == word {
			c.word = word
			return nil
		}
	}
	last := len(c.allowed) - 1
	return fmt.Errorf("expected %s or %s", strings.Join(c.allowed[:last], ", "), c.allowed[last])
}

// formatFlag chooses the format of records. Every command that writes records has
// it.
const formatFlag = "format"

func recordFormat() choice {
	return choice{word: string(spec.FormatAvro), allowed: []string{string(spec.FormatAvro), string(spec.FormatJSON)}}
}

// completeChoice offers the allowed words of a flag.
func (s streams) completeChoice(c *cobra.Command, f *pflag.Flag) {
	if v, ok := f.Value.(*choice); ok {
		s.completeFlag(c, f.Name, cobra.FixedCompletions(v.allowed, cobra.ShellCompDirectiveNoFileComp))
	}
}

// quantities are whole numbers above 0. Each may be written like 3e6.
type quantities []int64

func (q *quantities) String() string {
	var texts []string
	for _, n := range *q {
		texts = append(texts, strconv.FormatInt(n, 10))
	}
	return strings.Join(texts, ",")
}
func (q *quantities) Type() string { return "N,..." }

func (q *quantities) Set(text string) error {
	var found []int64
	for part := range strings.SplitSeq(text, ",") {
		x, err := strconv.ParseFloat(part, 64)
		if err != nil || x != math.Trunc(x) || x < 1 || x > 1e15 {
			return errors.New("expected a whole number above 0, such as 3000000 or 3e6")
		}
		found = append(found, int64(x))
	}
	*q = found
	return nil
}
