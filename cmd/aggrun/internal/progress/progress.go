// Package progress shows how far a long step of `aggrun backfill` has come, and estimates the remaining time. A Meter
// draws a progress bar on a terminal. If the output is not a terminal, it writes an occasional log line instead.
package progress

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"
)

// How often progress is shown.
const (
	drawEvery = 100 * time.Millisecond
	logEvery  = 5 * time.Second
)

// Meter shows one step at a time. Whatever else goes to its stream has to be written through it.
type Meter struct {
	// Log gets the progress if the stream is no terminal.
	Log *slog.Logger

	mu    sync.Mutex
	w     io.Writer
	width func() int // of the terminal; 0: there is none
	now   func() time.Time

	name, step string
	began      time.Time // when the step had done nothing for the last time
	shown      time.Time
	drawn      bool // a bar is on the last line
}

// New returns a meter on w.
func New(w io.Writer) *Meter {
	return &Meter{w: w, now: time.Now, width: func() int {
		f, ok := w.(*os.File)
		if !ok || !term.IsTerminal(int(f.Fd())) {
			return 0
		}
		if width, _, err := term.GetSize(int(f.Fd())); err == nil && width > 0 {
			return width
		}
		return 80
	}}
}

// Write writes above the bar.
func (m *Meter) Write(p []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.drawn {
		m.drawn = false
		fmt.Fprint(m.w, eraseLine)
	}
	return m.w.Write(p)
}

// Clear removes the bar.
func (m *Meter) Clear() { _, _ = m.Write(nil) } // an error could not be reported anywhere

const eraseLine = "\r\x1b[K"

// Show says that a step of a pipeline has read some of its records. Only one goroutine may call it.
func (m *Meter) Show(name, step string, done, total int64) {
	now, isNew := m.now(), name != m.name || step != m.step
	if isNew || done == 0 {
		m.name, m.step, m.began = name, step, now
	}
	if !isNew && now.Sub(m.shown) < drawEvery {
		return
	}
	share := min(float64(done)/float64(max(total, 1)), 1)
	left := timeToGo(now.Sub(m.began), share)
	if width := m.width(); width > 0 {
		m.shown = now
		m.draw(bar(name+": "+step, share, left, width))
	} else if isNew || now.Sub(m.shown) >= logEvery {
		m.shown = now
		m.Log.Info(step, "pipeline", name, "records", done, "of", total, "percent", int(100*share), "to_go", left)
	}
}

func (m *Meter) draw(line string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.drawn = true
	fmt.Fprint(m.w, eraseLine, line)
}

func timeToGo(taken time.Duration, share float64) string {
	if share == 0 {
		return "unknown"
	}
	return time.Duration(min(float64(taken)*(1-share)/share, 1e18)).Round(time.Second).String()
}

// bar returns a line that is narrower than width, so that it does not wrap. The label is cut first.
func bar(label string, share float64, left string, width int) string {
	const cells = 20
	full := int(share * cells)
	line := fmt.Sprintf("%s [%s%s] %3d%%", label, strings.Repeat("#", full), strings.Repeat("-", cells-full), int(100*share))
	if share > 0 {
		line += ", " + left + " to go"
	}
	letters := []rune(line)
	return string(letters[max(0, len(letters)-width+1):])
}
