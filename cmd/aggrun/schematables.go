package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/connection"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// tableSchemas are the flags that only schema tables has.
type tableSchemas struct{ plan.MigrationOptions }

func (o *tableSchemas) bind(fs *pflag.FlagSet) {
	fs.StringVar(&o.Database, "database", "", "for tables: print those of the database `NAME`; required if the specs "+
		"export to several")
	fs.StringVar(&o.Role, "role", "", "for tables: also grant the role `NAME` what workers need")
	fs.BoolVar(&o.Offline, "offline", false, "for tables: do not connect; use only the specs and --schemas")
	fs.StringVar(&o.Schemas, "schemas", "", "for tables: read topic schemas from `DIR` instead of the cluster")
	_ = cobra.MarkFlagDirname(fs, "schemas") // the flag exists
}

// isSet reports whether any of the flags is given.
func (o *tableSchemas) isSet() bool { return o.MigrationOptions != plan.MigrationOptions{} }

func (o *tableSchemas) print(ctx context.Context, s streams, of *inspection) error {
	loaded, plans, err := of.load()
	if err != nil {
		return err
	}
	options := o.MigrationOptions
	if options.Database, err = chooseDatabase(plans, o.Database); err != nil {
		return err
	}
	options.Offline = o.Offline || o.Schemas != ""
	var cfg supervisor.Config
	if !options.Offline {
		cfg, err = of.config(loaded, s)
		options.Offline = errors.Is(err, connection.ErrNoBrokers)
		if err != nil && !options.Offline {
			return err
		}
	}
	sql, err := plan.Migration(ctx, cfg, plans, options)
	if err != nil {
		return err
	}
	_, err = io.WriteString(s.out, sql)
	return err
}

// chooseDatabase returns the database whose tables are printed. The output is meant for one connection, so it never has
// those of several.
func chooseDatabase(plans []*planner.Plan, wanted string) (string, error) {
	var used []string
	for _, p := range plans {
		if export := p.Spec.Export; export.Enabled() && !slices.Contains(used, export.To) {
			used = append(used, export.To)
		}
	}
	switch {
	case len(used) == 0:
		return "", errors.New("schema: no pipeline in the specs has an export, so there are no tables")
	case slices.Contains(used, wanted):
		return wanted, nil
	case wanted != "":
		return "", fmt.Errorf("schema: no pipeline exports to a database %s; the specs use %s", wanted, words.List(used, 10))
	case len(used) > 1:
		return "", fmt.Errorf("schema: choose a database with --database; the specs export to %s", words.List(used, 10))
	}
	return used[0], nil
}
