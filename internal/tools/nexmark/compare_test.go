package main

import (
	"strings"
	"testing"
)

func TestJudge(t *testing.T) {
	first := []string{
		`{"time":5,"window_size":10,"count":3,"auction":1000,"sum_price":1000,"avg_price":333.3333333333333}`,
		`{"time":1.375,"window_size":0.25,"count":2,"window_start":1.25,"window_end":1.5,"bidder":7,"bid_count":2}`,
	}
	const (
		window  = `{"window_start":"1970-01-01 00:00:00","window_end":"1970-01-01 00:00:10","auction":1000,"avg_price":333.33333333333337,"sum_price":1000}`
		session = `{"window_start":"1970-01-01 00:00:01.25","window_end":"1970-01-01 00:00:01.5","bidder":7,"bid_count":2}`
	)
	var j judge
	if j.check(nil) == nil {
		t.Error("a first run without results is accepted")
	}
	for _, equal := range [][]string{first, {first[1], first[0]}, {session, window}} {
		if err := j.check(equal); err != nil {
			t.Fatal(err)
		}
	}
	rejects := func(what string, results ...string) {
		t.Helper()
		if j.check(results) == nil {
			t.Errorf("%s is accepted", what)
		}
	}
	rejects("a missing result", window)
	rejects("a duplicate", window, session, session)
	rejects("a duplicate in place of another result", window, window)
	rejects("invalid JSON", window, "{")
	rejects("another count", window, strings.Replace(session, `:2}`, `:3}`, 1))
	rejects("another group", window, strings.Replace(session, `:7,`, `:8,`, 1))
	rejects("a missing field", window, strings.Replace(session, `,"bid_count":2`, "", 1))
	rejects("a later start", window, strings.Replace(session, "01.25", "01.251", 1))
	rejects("a later end", session, strings.Replace(window, "00:10", "00:12", 1))
	rejects("a rounded average", session, strings.Replace(window, "333.33333333333337", "333.333333", 1))
	rejects("a null average", session, strings.Replace(window, "333.33333333333337", "null", 1))
}
