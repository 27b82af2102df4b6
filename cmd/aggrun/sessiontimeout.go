package main

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/spec"
)

// sessionTimeout is the value of --session-timeout; 0: it is not set.
type sessionTimeout time.Duration

func (*sessionTimeout) Type() string { return "time" }

func (t *sessionTimeout) String() string { return textIf(*t != 0, time.Duration(*t).String()) }

func (t *sessionTimeout) Set(s string) error {
	d, err := spec.ParseDuration(s)
	if err != nil {
		return err
	}
	if d < time.Second || d > 24*time.Hour {
		return fmt.Errorf("found %q, expected a duration from 1s to 24h", s)
	}
	*t = sessionTimeout(d)
	return nil
}
