package spec

import (
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// origins maps the paths of a pipeline's values to where the user wrote them.
type origins struct {
	at       map[string]Position // "pipelines.p.window.size" -> its position
	excerpts map[string]excerpt  // the lines on which each expression is written, by its path
	written  map[string]string   // the lines of each pipeline, by its name

	// mappings has an entry for the path of each mapping. The value is the short form that the user wrote, or nil if
	// the user wrote the mapping out.
	mappings map[string]*advice.Entry
}

// Pos returns the position at which the value at path was written. path is relative to the pipeline, such as
// "window.size" or "operations[2]", and "" stands for the pipeline itself. If the user left the value out, Pos returns
// the position of its nearest ancestor that was written. For a Pipeline that was built by hand, it returns the zero
// Position.
func (p Pipeline) Pos(path string) Position {
	if p.origins == nil {
		return Position{}
	}
	for full := p.path(path); ; full = parent(full) {
		if pos, ok := p.origins.at[full]; ok || full == "" {
			return pos
		}
	}
}

// Errorf returns an [Error] for a mistake in the value at path, which is relative to the pipeline as in [Pipeline.Pos].
// The message is formatted as by fmt.Sprintf.
func (p Pipeline) Errorf(path, format string, args ...any) Error {
	return errorf(p.Pos(path), p.path(path), format, args...)
}

func (p Pipeline) path(path string) string {
	if path == "" {
		return "pipelines." + p.Name
	}
	return "pipelines." + p.Name + "." + p.asWritten(path)
}

// parent returns path without its last step: a.b[2] -> a.b -> a -> "".
func parent(path string) string {
	i := strings.LastIndexAny(path, ".[")
	if i < 0 {
		return ""
	}
	return path[:i]
}
