package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/pipeline/command/plan"
)

// topicSchemas are the flags of schema topics.
type topicSchemas struct {
	inspection
	into string
}

func (o *topicSchemas) bind(fs *pflag.FlagSet) {
	fs.StringVar(&o.into, "into", "", "write the topic schemas to the folder `DIR`")
	_ = cobra.MarkFlagDirname(fs, "into") // the flag exists
	o.specs.bind(fs)
	o.bindCluster(fs)
}

func (o *topicSchemas) isSet() bool { return o.into != "" || len(o.paths) > 0 }

func (o *topicSchemas) download(ctx context.Context, s streams) error {
	loaded, plans, err := o.load()
	if err != nil {
		return err
	}
	cfg, err := o.config(loaded, s)
	if err != nil {
		return err
	}
	files, err := plan.SchemaFiles(ctx, cfg, plans)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(o.into, 0o777); err != nil {
		return err
	}
	if len(files) == 0 {
		fmt.Fprintln(s.err, "no topic matches the sources")
	}
	for _, f := range files {
		if f.Text == nil {
			fmt.Fprintf(s.err, "no schema file was written for topic %s: %s\n", f.Topic, f.Problem)
		} else if err := o.write(s, f); err != nil {
			return err
		}
	}
	return nil
}

// write saves a file, and removes the one that its topic had in another format.
func (o *topicSchemas) write(s streams, f plan.SchemaFile) error {
	path := filepath.Join(o.into, f.Name)
	if err := os.WriteFile(path, f.Text, 0o666); err != nil {
		return err
	}
	fmt.Fprintln(s.out, path)
	if err := os.Remove(filepath.Join(o.into, f.Replaces)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
