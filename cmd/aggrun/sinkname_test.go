package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
)

// TestEndToEndSinkName gives the records of a sink another name. Registries want a new schema to
// read old records, so the old name has to become an alias. If old readers have to understand new
// records too, there is no such way.
func TestEndToEndSinkName(t *testing.T) {
	s := newStage(t)
	s.history("mount", 1, "1", "--start", "2024-01-01T00:00:00Z", "--rate", "max", "--frequency", "10", "--max-messages", "200")
	subject, first := s.Prefix+"out-value", strings.ReplaceAll(s.Prefix+"out", "-", "_")
	named := func(name string) string { return s.spec(replace("sink: {", "sink: {name: "+name+", ")(refusalSpec)) }
	renamed := "wind [" + first + "] version 2"
	renamedBack, withNewField := first+" [wind] version 3", first+" [wind] version 4"
	if s.Real { // Apicurio 3.3 ignores aliases when it compares schemas, so it takes the old name for version 1.
		renamedBack, withNewField = renamed, first+" [wind] version 3"
	}
	for _, c := range []struct{ spec, want string }{
		{s.spec(refusalSpec), first + " [] version 1"},
		{named("wind"), renamed},
		{named("wind"), renamed}, // nothing has changed
		{s.spec(refusalSpec), renamedBack},
		{s.spec(replace("[mean]", "[mean, max]")(refusalSpec)), withNewField},
	} {
		s.must("run", "--until-end", "-f", c.spec)
		if got := s.called(subject); got != c.want {
			t.Errorf("the record is %s, want %s", got, c.want)
		}
	}
	for _, r := range s.registry(s.SinkRegistry).SetCompatibility(s.context(), sr.SetCompatibility{Level: sr.CompatFull}, subject) {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	want := "programs that read with the registered schema could not read the new results: the schema: a reader of record " +
		first + " cannot read record gale, because their names differ. Write to another sink.topic, or change the subject's compatibility level. To start over, delete the results with the reset command"
	if o := s.run("run", "--until-end", "-f", named("gale")); o.code != 1 || !strings.Contains(o.stderr, want) {
		t.Errorf("exit code %d, and want an error with %q in\n%s", o.code, want, o.stderr)
	}
}

// called returns the name, the aliases and the version of the newest schema of a sink.
func (s *stage) called(subject string) string {
	s.t.Helper()
	latest, err := s.registry(s.SinkRegistry).SchemaByVersion(s.context(), subject, -1)
	if err != nil {
		s.t.Fatal(err)
	}
	var record struct {
		Name    string
		Aliases []string
	}
	if err := json.Unmarshal([]byte(latest.Schema.Schema), &record); err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprint(record.Name, " ", record.Aliases, " version ", latest.Version)
}
