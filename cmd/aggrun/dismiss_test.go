package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// addBad writes a source record, and returns its position.
func (s *auditStage) addBad(at time.Time, value string) string {
	r := &kgo.Record{Topic: s.Prefix + "in", Timestamp: at, Value: []byte(value)}
	s.produce(r)
	return fmt.Sprintf("MY-in/0/%d", r.Offset)
}

// The tests of pipeline/command/audit have what an audit finds in these cases.
func TestCommandsNameDismissedRecords(t *testing.T) {
	mistyped := fmt.Sprintf(`{"t":%d,"g":"a","x":"one"}`, december(2, 12).Unix())
	playAudits(t, map[string]func(*auditStage){
		"a truncated record is sent again": func(s *auditStage) {
			position := s.addBad(december(5, 12), `{"g":"a","x"`)
			s.add(5, "a")
			s.add(6, "a")
			s.deploy()
			s.says(2, "", position+": ", "source.dismiss")
			s.wantPrinted(s.ask(2, "--format json"), `"position":"`+position+`"`)

			s.deploy(auditedSource("dismiss: " + position))
			s.overwrite(s.path())
			s.wantPrinted(s.run("explain", "-f", s.path(), "--at", "2025-12-05"), position+" (dismissed) is a bad record")
		},
		"a later spec can read it": func(s *auditStage) {
			s.deploy()
			position := s.addBad(december(5, 12), mistyped)
			s.set(auditedSource("dismiss: " + position))
			s.set("aggregates: {total: sum(number(x))}")
			warning := "dismisses " + position + ", which can be read"
			s.wantPrinted(s.run("explain", "-f", s.path(), "--at", "2025-12-02"), warning)
			s.wantPrinted(s.run("plan", "-f", s.path()), warning)
		},
		"a bad record before the range": func(s *auditStage) {
			s.addBad(december(5, 13), fmt.Sprintf(`{"t":%d,"g":"a","x":"off"}`, december(5, 13).Unix()))
			s.add(6, "a")
			s.add(7, "a")
			s.deploy("aggregates: {total: increase(x)}")
			s.wantPrinted(s.run("explain", "-f", s.path(), "--at", "2025-12-06"), "an earlier --from")
		},
	})
}
