//go:build unix

package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/internal/benchmark/cleanup"
	"github.com/aggrun/aggrun/internal/groupname"
)

// clear ends every process and removes what the trial made. It has a timeout of its own,
// since the trial's context may have ended.
func (s *stage) clear() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, p := range s.procs {
		p.kill()
	}
	defer s.client.Close()
	var errs []error
	if !s.keep {
		errs = append(errs, s.clearBroker(ctx), s.clearSubjects(ctx, s.sourceRegistry), s.clearSubjects(ctx, s.sinkRegistry))
	}
	if !s.logs {
		errs = append(errs, os.RemoveAll(s.dir))
	}
	return errors.Join(errs...)
}

func (s *stage) clearBroker(ctx context.Context) error {
	if _, err := cleanup.Topics(ctx, s.admin, s.owns); err != nil {
		return err
	}
	return cleanup.Groups(ctx, s.admin, s.owns)
}

func (s *stage) clearSubjects(ctx context.Context, registry string) error {
	client, err := sr.NewClient(sr.URLs(registry))
	if err != nil {
		return err
	}
	return cleanup.Subjects(ctx, client, s.owns)
}

// owns reports whether this trial has made a topic, a group or a subject.
func (s *stage) owns(name string) bool {
	return strings.HasPrefix(name, s.name) || strings.HasPrefix(name, groupname.Of(groupPrefix, s.name)) ||
		name == groupname.OfBackfill(groupPrefix, s.name)
}
