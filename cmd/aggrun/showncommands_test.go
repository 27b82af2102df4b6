package main

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/connection"
)

// This file pastes the commands and flags that messages show. No command connects to anything: addresses are parsed but
// then left out, so a command that has accepted its arguments ends with ErrNoBrokers.

// stopsWithoutBrokers lists the commands that are run. The others start servers, produce records or have a default
// address, so only their flags and the number of their arguments are checked.
var stopsWithoutBrokers = []string{
	"acls", "backfill", "completion", "eval", "functions", "help", "init", "list", "plan",
	"reset", "run", "schema", "tail", "test", "version", "vet",
}

var (
	shellWord   = regexp.MustCompile(`'[^']*'|"[^"]*"|\S+`)
	shellSyntax = regexp.MustCompile(`( [>|&#<]|[;)]| \.\.\.( |$)|  +[a-z]+ ).*`)
)

// shellArguments splits a command line, up to the first redirection, comment or column of explanations.
func shellArguments(line string) (args []string) {
	for _, word := range shellWord.FindAllString(shellSyntax.ReplaceAllString(line, ""), -1) {
		args = append(args, strings.Trim(word, `'"`))
	}
	return args
}

func silentRoot() *cobra.Command {
	return newRoot(streams{out: io.Discard, err: io.Discard, env: unset})
}

// command pastes a command line. If it may be a name, a command without any arguments only has to exist.
func (p *paster) command(line string, mayBeName bool) error {
	args := withCommand(shellArguments(line)[1:])
	c, rest, err := silentRoot().Find(args)
	if err != nil || !c.HasParent() {
		return errors.New("there is no such command")
	}
	c.InitDefaultHelpFlag()
	if err := c.ParseFlags(rest); err != nil {
		return err
	}
	if err := c.ValidateArgs(c.Flags().Args()); err != nil {
		return err
	}
	isName := mayBeName && (len(rest) == 0 || line == "aggrun schema topics")
	if isName || !slices.Contains(stopsWithoutBrokers, c.Name()) {
		return nil
	}
	root := silentRoot()
	root.SetArgs(p.localArguments(c.Name(), rest))
	err = root.ExecuteContext(p.t.Context())
	if errors.Is(err, connection.ErrNoBrokers) {
		return nil
	}
	return err
}

// localArguments returns a command line without its addresses and logins, and with the test's own files and pipeline in
// place of the user's. It adds no flag, so whatever was missing is still missing.
func (p *paster) localArguments(name string, shown []string) []string {
	args := []string{name}
	c, _, _ := silentRoot().Find(args) // The caller has found the command and parsed its flags.
	c.InitDefaultHelpFlag()
	_ = c.Flags().ParseAll(shown, func(f *pflag.Flag, value string) error {
		switch {
		case f.Name == "brokers" || f.Name == "listen" || strings.HasPrefix(f.Name, "sasl-") || strings.Contains(value, "://"):
			return nil
		case f.Name == specFlag || f.Name == "base":
			value = p.write("command.yaml", commandSpec)
		case f.Name == "only" || f.Name == "pipeline" || f.Name == "run":
			value = "p"
		case f.Name == "schemas" || f.Name == "into":
			value = p.t.TempDir()
		}
		args = append(args, "--"+f.Name+"="+value)
		return nil
	})
	if name == "eval" { // Without a file, it would read the test's standard input.
		return append(args, p.write("records.jsonl", `{"at": 1767225600, "x": 1}`))
	}
	return append(args, c.Flags().Args()...)
}

const commandSpec = `
pipelines:
  p: {source: {topics: [t], format: json, time: at}, window: 1m, aggregates: {total: sum(x)}}
tests:
  p: {records: [{value: {at: 1767225600, x: 1}}], results: [{total: 1}]}
`

// flagsWithValues checks that some command accepts flags that are shown without one, such as --start earliest.
func (p *paster) flagsWithValues(text string) error {
	args := shellArguments(text)
	for _, c := range silentRoot().Commands() {
		if c.ParseFlags(args) == nil && c.Flags().NArg() == 0 {
			return nil
		}
	}
	return errors.New("no command accepts these flags and values")
}

func (p *paster) flagExists(name string) error {
	hasFlag := func(c *cobra.Command) bool { return c.Flags().Lookup(name) != nil }
	if name == "help" || name == "version" || slices.ContainsFunc(p.commands, hasFlag) {
		return nil
	}
	return fmt.Errorf("no command has the flag --%s", name)
}

func (p *paster) isCommand(name string) bool {
	return slices.ContainsFunc(p.commands, func(c *cobra.Command) bool { return c.Name() == name })
}
