package main

import (
	"cmp"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"
)

// target is a platform for which a release has a program.
type target struct{ os, arch string }

func (t target) String() string { return t.os + "/" + t.arch }

var targets = []target{
	{"linux", "amd64"}, {"linux", "arm64"},
	{"darwin", "amd64"}, {"darwin", "arm64"},
	{"windows", "amd64"}, {"windows", "arm64"},
}

// program is aggrun for one target.
type program struct {
	target
	data    []byte
	version string    // such as v1.2.0, or with time and revision if the commit has no tag
	at      time.Time // the time of the commit
	modules []*debug.Module
	papers  []file // licences
}

// file is the name of the program itself.
func (p program) file() string {
	if p.os == "windows" {
		return "aggrun.exe"
	}
	return "aggrun"
}

// name begins the names of the files that are for one target.
func (p program) name() string { return fmt.Sprintf("aggrun_%s_%s_%s", p.version, p.os, p.arch) }

// build compiles the program without C and without paths of this machine, so that it
// runs everywhere and is the same wherever it was built. The symbols stay: profilers
// and govulncheck read them.
func (r release) build(t target) (program, error) {
	dir, err := os.MkdirTemp("", "aggrun-release-")
	if err != nil {
		return program{}, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	p := program{target: t}
	path := filepath.Join(dir, p.file())
	c := exec.Command(goCommand(), "build", "-trimpath", "-buildvcs=true", "-ldflags=-w", "-o", path, "./cmd/aggrun")
	c.Dir, c.Stderr = r.source, os.Stderr
	c.Env = append(os.Environ(), "GOOS="+t.os, "GOARCH="+t.arch, "CGO_ENABLED=0", "GOFLAGS=", "GOAMD64=v1", "GOWORK=off")
	if err := c.Run(); err != nil {
		return program{}, fmt.Errorf("go build: %w", err)
	}
	return p, p.read(path)
}

// goCommand returns the go command that the Makefile uses.
func goCommand() string { return cmp.Or(os.Getenv("GO"), "go") }

// read reads the program at path, and what Go has written into it.
func (p *program) read(path string) error {
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		return err
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	p.version, p.modules = info.Main.Version, info.Deps
	if !strings.HasPrefix(p.version, "v") {
		return errors.New("the program has no version: build releases in a clone of the repository, not in a linked worktree")
	}
	if p.at, err = time.Parse(time.RFC3339, settings["vcs.time"]); err != nil {
		return err
	}
	p.data, err = os.ReadFile(path)
	return err
}
