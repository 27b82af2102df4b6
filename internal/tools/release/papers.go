package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/aggrun/aggrun/internal/files/zones"
)

// licences returns aggrun's licence, and those of everything that the program contains,
// which have to go with it.
func (r release) licences(p program) ([]file, error) {
	own, err := os.ReadFile(filepath.Join(r.source, "LICENSE"))
	if err != nil {
		return nil, err
	}
	var others bytes.Buffer
	goroot, err := exec.Command(goCommand(), "env", "GOROOT").Output()
	if err != nil {
		return nil, err
	}
	if err := copyLicences(&others, "Go", strings.TrimSpace(string(goroot))); err != nil {
		return nil, err
	}
	fmt.Fprintf(&others, "==== IANA Time Zone Database %s ====\n\nIt is in the public domain: https://www.iana.org/time-zones\n\n", zones.BuiltIn().Release)
	var names []string
	for _, m := range p.modules {
		names = append(names, m.Path+"@"+m.Version)
	}
	found, err := r.modules(names...)
	if err != nil {
		return nil, err
	}
	for _, m := range found {
		if err := copyLicences(&others, m.Path+" "+m.Version, m.Dir); err != nil {
			return nil, err
		}
	}
	return []file{{"LICENSE", 0o644, own}, {"LICENSES-OF-OTHERS", 0o644, others.Bytes()}}, nil
}

// module is where the go command has the files of a module.
type module struct{ Path, Version, Dir string }

// modules returns the modules with these names, such as example.org/x@v1.2.0.
func (r release) modules(names ...string) (found []module, err error) {
	c := exec.Command(goCommand(), append([]string{"mod", "download", "-json"}, names...)...)
	c.Dir, c.Stderr = r.source, os.Stderr
	listed, err := c.Output()
	if err != nil {
		return nil, fmt.Errorf("go mod download: %w", err)
	}
	for list := json.NewDecoder(bytes.NewReader(listed)); list.More(); {
		var m module
		if err := list.Decode(&m); err != nil {
			return nil, err
		}
		found = append(found, m)
	}
	return found, nil
}

var licence = regexp.MustCompile(`(?i)^(licen[sc]es?|copying|notice|patents)\b`)

// copyLicences writes the licences in the folder of a module.
func copyLicences(w io.Writer, module, dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	found := false
	for _, e := range entries {
		if e.IsDir() || !licence.MatchString(e.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return err
		}
		found = true
		fmt.Fprintf(w, "==== %s: %s ====\n\n%s\n\n", module, e.Name(), bytes.TrimSpace(text))
	}
	if !found {
		return fmt.Errorf("%s has no licence in %s", module, dir)
	}
	return nil
}

// describe writes what the program is made of, in CycloneDX, without the numbers and
// times that would differ each time.
func (r release) describe(p program) error {
	if r.bill == "" {
		return errors.New("no command for the bill of materials: give -bill")
	}
	dir, err := os.MkdirTemp("", "aggrun-release-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	path := filepath.Join(dir, p.file())
	if err := os.WriteFile(path, p.data, 0o755); err != nil {
		return err
	}
	words := strings.Fields(r.bill)
	words = append(words, "bin", "-json", "-std", "-noserial", "-notimestamp", "-version", p.version, path)
	c := exec.Command(words[0], words[1:]...)
	c.Stderr = os.Stderr
	data, err := c.Output()
	if err != nil {
		return fmt.Errorf("%s: %w", r.bill, err)
	}
	return r.write(p.name()+".cdx.json", data)
}
