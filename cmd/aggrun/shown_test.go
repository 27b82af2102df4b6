package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// TestShownCommandsAndSettings pastes every command, flag, setting and formula that the product's texts show. If it
// fails for a new message that is right, extend one of the tables in showntables_test.go.
//
// Text that is computed entirely at run time is not visible here. TestEndToEndAdvice covers it for advice.Advice, and
// TestShownCommandBuilders for advice.Commands.
func TestShownCommandsAndSettings(t *testing.T) {
	t.Parallel()
	p := newPaster(t)
	for _, host := range hostSpecs() {
		if err := p.compiles(host); err != nil {
			t.Errorf("a spec to paste into is invalid: %v\n%s", err, host)
		}
	}
	for _, shown := range productTexts(t) {
		for _, err := range p.faults(shown) {
			t.Errorf("%s: %v", shown.where, err)
		}
	}
	t.Logf("pasted: %v", p.counts)
	for kind, least := range map[string]int{"command": 40, "setting": 30, "formula": 2} {
		if p.counts[kind] < least {
			t.Errorf("found only %d of the kind %s, so the texts are probably not being read", p.counts[kind], kind)
		}
	}
}

func TestShownCommandBuilders(t *testing.T) {
	t.Parallel()
	p := newPaster(t)
	c := advice.Commands{Pipeline: "p", Flags: []string{
		"-f", "my specs", "--exclude", "old/*", "-t", "site=a", "--group", "g", "--brokers", "kafka.invalid:9092",
		"--source-registry", "http://registry.invalid", "--sink-registry", "http://registry.invalid",
	}}
	from := sampleValues["--from"]
	to := sampleValues["--to"]
	built := map[string][]string{
		"ACLs":      {c.ACLs(), c.ACLs("--for", "plan"), c.ACLs("--for", "backfill")},
		"Audit":     {c.Audit(from, to, "--window", "1m"), c.Audit("", "")},
		"Backfill":  {c.Backfill(from, to, "--overwrite"), c.Backfill("", to, "--only-missing"), c.Backfill(from, "", "--overwrite")},
		"Explain":   {c.Explain(from)},
		"Plan":      {c.Plan()},
		"ForFile":   {c.ForFile("p", "my specs", "other").Reset()},
		"Reset":     {c.Reset()},
		"ForTopics": {c.ForTopics([]string{"a", "b*"}).Audit(from, to), c.ForTopics([]string{"a"}).Backfill(from, to, "--overwrite")},
	}
	builders := reflect.TypeOf(c)
	for i := range builders.NumMethod() {
		name := builders.Method(i).Name
		if len(built[name]) == 0 && name != "AlterTopic" { // That is a command of Kafka.
			t.Errorf("Commands.%s has no case", name)
		}
		for _, line := range built[name] {
			if err := p.command(line, false); err != nil {
				t.Errorf("%s: %v", line, err)
			}
		}
	}
}

// TestShownFaultsAreFound plants bad messages in Go source. Each has a corrected twin, which shows that it fails for
// the intended reason. An apostrophe stands for a backtick.
func TestShownFaultsAreFound(t *testing.T) {
	t.Parallel()
	p := newPaster(t)
	faults := func(message string) []error {
		source := `package p; var _ = "` + strings.ReplaceAll(message, "'", "`") + `"`
		return p.faults(literalTexts(t, "planted.go", []byte(source))[0])
	}
	f := func(bad, good string) {
		t.Helper()
		if len(faults(bad)) == 0 {
			t.Errorf("%s: no fault was found", bad)
		}
		for _, err := range faults(good) {
			t.Errorf("%s: %v", good, err)
		}
	}
	f(`Select 'current[0:N]'.`, `Select 'current[0:4]'.`)
	f(`Select %s[0:N] instead.`, `Select %s[0:%d] instead.`)
	f(`Set 'fields: [current[0:4]]'.`, `Set 'fields: [\"current[0:4]\"]'.`)
	f(`Run 'aggrun backfill --overwrite'.`, `See 'aggrun backfill'.`)
	f(`Run 'aggrun backfill --from %s " + "--to %s --overwrite'.`, `Run 'aggrun backfill -f " + file + " --from %s --to %s --overwrite'.`)
	f(`Run 'aggrun acls -f p.yaml'.`, `Run 'aggrun acls -f p.yaml --format text'.`)
	f(`Run aggrun backfill --overwrite to repair it.`, `Use the backfill command with --overwrite.`)
	f(`Run 'aggrun repair'.`, `Run 'aggrun plan'.`)
	f(`Try this:\n  aggrun vet p.yaml`, `Try this:\n  aggrun vet -f p.yaml`)
	f(`Pass --accept-offset.`, `Pass --accept-offsets.`)
	f(`Pass '--start oldest'.`, `Pass '--start earliest'.`)
	f(`Set 'late: keep'.`, `Set 'late: dead_letter'.`)
	f(`Set 'window.grace: %s'.`, `Set 'grace: %s' in the window.`)
	f(`Raise 'window.lateness'.`, `Raise 'window.grace'.`)
	f(`The source needs format: json here.`, `The source needs 'format: json' here.`)
	f(`It stops (on_error: stop).`, `It stops (on_error: fail).`)
	f(`For example:\n\n  window:\n    length: 1m`, `For example:\n\n  window:\n    size: 1m`)
	f(`Write 'quantile(x)'.`, `Write 'quantile(x, 0.9)'.`)
	f(`Type 'something else entirely'.`, `Type something else entirely.`)
}

// paster does what texts tell the user to do.
type paster struct {
	t        *testing.T
	folder   string
	commands []*cobra.Command
	places   map[string][]string // where each key of a spec can go
	choices  map[string]bool     // the fixed words that settings accept as values
	verdicts map[string]error    // of the snippets that were already pasted
	counts   map[string]int      // of those snippets, by their kind
}

func newPaster(t *testing.T) *paster {
	p := &paster{
		t: t, folder: t.TempDir(), commands: silentRoot().Commands(), places: map[string][]string{},
		choices: map[string]bool{"true": true, "false": true, "off": true}, verdicts: map[string]error{}, counts: map[string]int{},
	}
	var schema schemaNode
	data, err := os.ReadFile("../../schema.json")
	if err := errors.Join(err, json.Unmarshal(data, &schema)); err != nil {
		t.Fatal(err)
	}
	p.learnPlaces(schema, schema, "")
	for name, text := range namedFiles {
		p.write(name, text)
	}
	return p
}

var (
	mentionedFlag = regexp.MustCompile(`(?:^|[^\w-])--([a-z][\w-]*)(§?)`)
	inBackticks   = regexp.MustCompile("`([^`]*)`")
	exampleLine   = regexp.MustCompile(`(?m)(?:^#? {2,}|^\t|\| |<\()(aggrun .*)`)
	exampleBlock  = regexp.MustCompile(`\n\n( {2,})((\w+):.*(?:\n {2,}.*)*)`)
	citedSetting  = regexp.MustCompile(` \(((\w+): \w+)\)`)
	looseCommand  = regexp.MustCompile(`\baggrun (-f \S+|help (?:connections|§)|([a-z-]+)(?: topics)? --?[a-z][\w-]*)`)
	looseSetting  = regexp.MustCompile(`([\w§]+[,.;:]?) [("{]?((?:\w+\.)*(\w+): ([\w§]+|[\[{"$]))`)
	looseSlice    = regexp.MustCompile(`[\w§.]+\[[\w§]+:[\w§]+\]`)
	settingCue    = regexp.MustCompile(`(?i)^(set|write|add|use|with|without|needs|as|example[,:]|give|or)$`)
)

// faults returns what is wrong with the commands and settings in a text.
func (p *paster) faults(shown shownText) (all []error) {
	note := func(snippet string, err error) {
		if err != nil && !isNotForPasting(shown.where, snippet) {
			all = append(all, fmt.Errorf("`%s`: %w", snippet, err))
		}
	}
	text := strings.NewReplacer("\\\n", " ", "&& aggrun", "\n  aggrun", "```", "").Replace(shown.text)
	// take returns the matches of a pattern and removes them, so that only prose is left in the end.
	take := func(pattern *regexp.Regexp) [][]string {
		matches := pattern.FindAllStringSubmatch(text, -1)
		text = pattern.ReplaceAllString(text, "…")
		return matches
	}
	take(otherPrograms)
	for _, m := range mentionedFlag.FindAllStringSubmatch(text, -1) {
		if m[2] != hole {
			note("--"+m[1], p.flagExists(m[1]))
		}
	}
	for _, m := range take(inBackticks) {
		snippet := strings.Join(strings.Fields(m[1]), " ")
		note(snippet, p.paste(snippet))
	}
	for _, m := range take(exampleLine) {
		p.counts["command"]++
		note(m[1], p.command(withSamples(m[1]), false))
	}
	for _, m := range take(exampleBlock) {
		note(m[3]+":", p.paste(strings.ReplaceAll(m[2], "\n"+m[1], "\n")))
	}
	for _, m := range take(citedSetting) { // as in "the pipeline stops here (on_error: fail)"
		if p.places[m[2]] != nil {
			note(m[1], p.paste(m[1]))
		}
	}
	for _, snippet := range looseSlice.FindAllString(text, -1) {
		note(snippet, p.paste(snippet))
	}
	for _, snippet := range p.outsideBackticks(text) {
		note(snippet, errors.New("this begins a command or a setting, which belongs in backticks"))
	}
	return all
}

// outsideBackticks finds the beginnings of commands and settings in prose. Many keys are ordinary words, as in "cannot
// read the topic: timeout", so a setting is recognized by its value or by the word before it.
func (p *paster) outsideBackticks(prose string) (found []string) {
	for _, m := range looseCommand.FindAllStringSubmatch(strings.Join(strings.Fields(prose), " "), -1) {
		if m[2] == "" || p.isCommand(m[2]) {
			found = append(found, m[0])
		}
	}
	for _, m := range looseSetting.FindAllStringSubmatch(prose, -1) {
		isValue := p.choices[m[4]] || strings.ContainsAny(m[4][:1], `[{"$0123456789`)
		if p.places[m[3]] != nil && (isValue || settingCue.MatchString(m[1])) {
			found = append(found, m[2])
		}
	}
	return found
}

var (
	settingStart = regexp.MustCompile(`^[\w.§]+:\s`)
	fieldPath    = regexp.MustCompile(`^[\w.]+\[[\w:]*\]$`)
	// A name is a word, an operator, a placeholder such as {size}, or the value of a flag in help, such as NAME=VALUE.
	bareName = regexp.MustCompile(`^([\w$./*{}-]*|\W+|[A-Z][A-Z\W]+)$`)
)

// paste tries a snippet, unless it has been tried before.
func (p *paster) paste(snippet string) error {
	if err, tried := p.verdicts[snippet]; tried {
		return err
	}
	kind, err := p.pasteByKind(withSamples(cmp.Or(pastedAs[snippet], snippet)))
	p.counts[kind]++
	p.verdicts[snippet] = err
	return err
}

func (p *paster) pasteByKind(text string) (kind string, err error) {
	first, _, hasMore := strings.Cut(text, " ")
	switch {
	case first == "aggrun" && hasMore:
		return "command", p.command(text, true)
	case p.isCommand(first) && hasMore:
		return "command", p.command("aggrun "+text, true)
	case strings.HasPrefix(text, "-") && strings.ContainsAny(text, " ="):
		return "flags", p.flagsWithValues(text)
	case settingStart.MatchString(text):
		return "setting", p.setting(text)
	case bareName.MatchString(text):
		return "name", p.settingName(text)
	case fieldPath.MatchString(text):
		return "setting", p.setting(fmt.Sprintf("fields: [%q]", text))
	}
	if err := p.formula(text); err != nil {
		return "unknown", fmt.Errorf("this is not a command or a setting, and it does not compile as a formula: %w", err)
	}
	return "formula", nil
}

// settingName checks that a name such as window.grace exists, if it begins with a section of a pipeline.
func (p *paster) settingName(name string) error {
	steps := strings.Split(name, ".")
	if len(steps) < 2 || !slices.Contains([]string{"source", "window", "sink", "unique", "updates"}, steps[0]) {
		return nil
	}
	if !slices.ContainsFunc(p.places[steps[1]], func(place string) bool { return strings.HasSuffix(place, "."+steps[0]) }) {
		return errors.New("a spec has no such setting")
	}
	return nil
}

var holeAfterWord = regexp.MustCompile(`(?:([\w-]+)[:= ]+["'\[]*)?§`)

// withSamples fills the holes of a snippet with values that fit the flag or key before them.
func withSamples(snippet string) string {
	return holeAfterWord.ReplaceAllStringFunc(snippet, func(match string) string {
		word := holeAfterWord.FindStringSubmatch(match)[1]
		return strings.TrimSuffix(match, hole) + cmp.Or(sampleValues[word], "x")
	})
}
