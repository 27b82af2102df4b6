package expression

import (
	"encoding/json"
	"math"
	"regexp"
	"strings"
	"time"
)

// This file has the oracle's functions for text. They cover the strings that the generator can make, and the packages
// textparts and timestring test the parsers on all others.

// goLayouts translates the layouts of random expressions.
var goLayouts = map[string]string{"%FT%T%z": time.RFC3339, "%d.%m.%Y": "2.1.2006"}

func oracleEpoch(s, layout string) float64 {
	at, err := time.Parse(goLayouts[layout], s)
	if err != nil {
		return math.NaN()
	}
	return float64(at.Unix())
}

func oracleDuration(s string) float64 {
	d, err := time.ParseDuration(s)
	if err != nil {
		return math.NaN()
	}
	return d.Seconds()
}

func oraclePart(parts []string, i float64) any {
	for k, part := range parts {
		if i == float64(k) || i == float64(k-len(parts)) {
			return part
		}
	}
	return nil
}

func oracleLogfmt(s, key string) any {
	if found := regexp.MustCompile(`\b` + key + `=(\S*)`).FindStringSubmatch(s); found != nil {
		return found[1]
	}
	return nil
}

func oracleJSON(s, key string) any {
	var object map[string]json.RawMessage
	if json.Unmarshal([]byte(s), &object) == nil && object[key] != nil {
		return strings.Trim(string(object[key]), `"`)
	}
	return nil
}
