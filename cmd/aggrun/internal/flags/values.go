package flags

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/spec"
)

// Unbounded is the upper end of a range that has none.
const Unbounded = math.MaxInt

// Number declares a flag that takes a number from least to most. The code behind the flag can rely on
// that range, which also keeps NaN out.
func Number[N int | int64 | float64](fs *pflag.FlagSet, to *N, name string, value, least, most N, usage string) {
	switch to := any(to).(type) {
	case *int:
		fs.IntVar(to, name, int(value), usage)
	case *int64:
		fs.Int64Var(to, name, int64(value), usage)
	case *float64:
		fs.Float64Var(to, name, float64(value), usage)
	}
	f := fs.Lookup(name)
	f.Value = checked{f.Value, func() error { return within(*to, least, most) }}
}

// Numbers declares a flag that takes a list of whole numbers, each from least to most.
func Numbers(fs *pflag.FlagSet, to *[]int, name string, least, most int, usage string) {
	fs.IntSliceVar(to, name, nil, usage)
	f := fs.Lookup(name)
	f.DefValue = "" // help would show []
	f.Value = checked{f.Value, func() error {
		for _, n := range *to {
			if err := within(n, least, most); err != nil {
				return err
			}
		}
		return nil
	}}
}

// checked is a value of pflag with a further check after it is parsed.
type checked struct {
	pflag.Value
	check func() error
}

func (c checked) Set(text string) error {
	if err := c.Value.Set(text); err != nil {
		return err
	}
	return c.check()
}

func (c checked) String() string { return strings.Trim(c.Value.String(), "[]") }

func within[N int | int64 | float64](n, least, most N) error {
	text := func(n N) string { return strconv.FormatFloat(float64(n), 'f', -1, 64) }
	switch {
	case n >= least && n <= most:
		return nil
	case most == Unbounded:
		return fmt.Errorf("expected %s or more", text(least))
	}
	return fmt.Errorf("expected a number from %s to %s", text(least), text(most))
}

// Duration declares a flag that takes a duration as a spec does. That of pflag has no days.
func Duration(fs *pflag.FlagSet, to *time.Duration, name string, value time.Duration, usage string) {
	*to = value
	fs.Var((*duration)(to), name, usage)
}

type duration time.Duration

func (*duration) Type() string { return "time" }

func (d *duration) String() string {
	if *d == 0 {
		return "0" // help shows no default for this text
	}
	return time.Duration(*d).String()
}

func (d *duration) Set(text string) error {
	parsed, err := spec.ParseDuration(text)
	*d = duration(parsed)
	return err
}
