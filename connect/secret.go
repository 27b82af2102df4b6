package connect

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// Value is a secret that was read. Printing it prints stars. If it is in a field whose
// methods printing cannot call, the address of a function is printed.
type Value struct{ text func() string }

func value(text string) Value { return Value{func() string { return text }} }

const stars = "***"

// Reveal returns the secret itself, for the library that needs it.
func (v Value) Reveal() string {
	if v.text == nil {
		return ""
	}
	return v.text()
}

// String returns stars, and not the secret.
func (Value) String() string { return stars }

// GoString returns stars, and not the secret.
func (Value) GoString() string { return stars }

// Format writes stars, whatever the verb.
func (Value) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(stars)) }

// MarshalText returns stars, and not the secret.
func (Value) MarshalText() ([]byte, error) { return []byte(stars), nil }

// MarshalJSON returns stars, and not the secret.
func (Value) MarshalJSON() ([]byte, error) { return []byte(`"` + stars + `"`), nil }

// LogValue returns stars, and not the secret.
func (Value) LogValue() slog.Value { return slog.StringValue(stars) }

// Limits of files, bytes. A token with many claims has some thousand bytes. The
// authorities that a machine trusts have a quarter of a million.
const (
	mostSecret = 64 << 10
	mostPEM    = 4 << 20
)

// Secret returns the secret that a reference names. path is the path of the setting in a spec, for the error.
func (s Surroundings) Secret(ref spec.Secret, path string) (Value, error) {
	if ref.Env != "" {
		text, ok := s.env(ref.Env)
		if !ok || text == "" {
			return Value{}, s.refuse(path, "the variable %s is not set in the environment", ref.Env)
		}
		return value(text), nil
	}
	data, err := readFile(ref.File, mostSecret)
	text := strings.TrimRight(string(data), "\r\n")
	switch {
	case err != nil:
		return Value{}, s.refuse(path, "the file cannot be read: %v", err)
	case text == "":
		return Value{}, s.refuse(path, "%s is empty", ref.File)
	}
	return value(text), nil
}

// name returns the name of a user.
func (s Surroundings) name(n spec.Name, path string) (Value, error) {
	if n.Text != "" {
		return value(n.Text), nil
	}
	return s.Secret(n.Secret, path)
}

// readFile reads a regular file, or one that a link leads to. Other files may have no
// end, or may block.
func readFile(name string, most int64) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	wrong := &fs.PathError{Op: "read", Path: name, Err: fmt.Errorf("not a regular file of at most %d KiB", most>>10)}
	if !info.Mode().IsRegular() {
		return nil, wrong
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(f, most+1))
	if err = errors.Join(err, f.Close()); err == nil && int64(len(data)) > most {
		err = wrong
	}
	return data, err
}

// refuse returns a Refusal about the setting at path.
func (s Surroundings) refuse(path, format string, args ...any) error {
	return &Refusal{Msg: s.at(path) + ": " + fmt.Sprintf(format, args...)}
}

// suspect returns a doubtful Refusal.
func (s Surroundings) suspect(path, format string, args ...any) error {
	return &Refusal{Msg: s.at(path) + ": " + fmt.Sprintf(format, args...), Doubtful: true}
}

// hasLogin reports whether an address contains a user name.
func hasLogin(address string) bool { return strings.Contains(address, "@") }
