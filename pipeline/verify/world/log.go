package world

import (
	"bytes"
	"strings"
	"sync"
)

// This file collects a log, and looks for texts in it.

// WantNoLog checks that a log does not have a phrase.
func (w *World) WantNoLog(log, phrase string) {
	w.T.Helper()
	if strings.Contains(log, phrase) {
		w.T.Errorf("the log says %q:\n%s", phrase, log)
	}
}

// Journal is a log that a test can read while it is written.
type Journal struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write implements io.Writer.
func (j *Journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(b)
}

// String returns all that has been written so far.
func (j *Journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.String()
}

// Count returns how often a text has been written so far.
func (j *Journal) Count(text string) int { return strings.Count(j.String(), text) }

// WantLog checks that a log has all of some phrases.
func (w *World) WantLog(log string, phrases ...string) {
	w.T.Helper()
	for _, phrase := range phrases {
		if !strings.Contains(log, phrase) {
			w.T.Errorf("the log does not say %q:\n%s", phrase, log)
		}
	}
}
