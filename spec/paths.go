package spec

// This file lists the files that a path stands for: a file, a folder, a tree of folders or a glob.

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// list returns the names of the files that path stands for. It does not enter excluded folders.
func list(path string, without exclusions) ([]string, error) {
	dir, deep := strings.CutSuffix(filepath.ToSlash(path), "/...")
	dir = cmp.Or(dir, "/")
	info, err := os.Stat(dir)
	var found []string
	switch {
	case err != nil && strings.ContainsAny(dir, "*?["):
		if found, err = glob(dir, deep, without); err == nil && len(found) == 0 {
			err = errors.New("matches no .cue, .yaml, .yml or .json file")
		}
	case err != nil:
	case deep && !info.IsDir():
		err = errors.New("not a directory")
	case info.IsDir():
		if found, err = walk(dir, deep, without); err == nil && len(found) == 0 {
			err = errors.New("contains no .cue, .yaml, .yml or .json file")
		}
	case kindOf(path) == 0:
		err = errors.New("has an unknown file type; the name must end in .cue, .yaml, .yml or .json")
	default:
		found = []string{path}
	}
	return found, err
}

// glob returns the spec files that a pattern matches, and those in the folders that it matches.
// ** stands for any number of folders.
func glob(pattern string, deep bool, without exclusions) (found []string, err error) {
	pattern, rest, anyDepth := strings.Cut("./"+pattern+"/", "/**/")
	pattern = filepath.Clean(cmp.Or(pattern[min(2, len(pattern)):], "."))
	matches, err := filepath.Glob(pattern)
	if err != nil {
		return nil, err
	}
	for _, name := range matches {
		switch info, err := os.Stat(name); {
		case err != nil || revealed(pattern, name):
		case info.IsDir():
			inside, err := walk(name, deep || anyDepth, without)
			if err != nil {
				return nil, err
			}
			found = append(found, inside...)
		case !deep && !anyDepth && isSpec(name):
			found = append(found, name)
		}
	}
	if rest != "" {
		found = slices.DeleteFunc(found, func(name string) bool { return !exclusions{steps(rest)}.match(name) })
	}
	return found, nil
}

// revealed reports whether a wildcard of pattern has matched a hidden part of name.
func revealed(pattern, name string) bool {
	written := steps(pattern)
	for i, step := range steps(name) {
		if hidden(step) && i < len(written) && !hidden(written[i]) {
			return true
		}
	}
	return false
}

// walk returns the spec files in root and, if deep is set, in the folders under it. It skips the
// folders that CUE skips too. Links to folders are followed last, so that a folder which has two
// paths is read once, by its own name.
func walk(root string, deep bool, without exclusions) (found []string, err error) {
	w := walker{deep: deep, without: without, seen: map[string]bool{}}
	err = w.folder(root)
	for dir := realPath(root); !w.seen[filepath.Dir(dir)]; dir = filepath.Dir(dir) {
		w.seen[filepath.Dir(dir)] = true // a link to a parent would lead to everything beside root
	}
	for i := 0; i < len(w.links) && err == nil; i++ {
		err = w.folder(w.links[i])
	}
	slices.Sort(w.found)
	return w.found, err
}

type walker struct {
	deep    bool
	without exclusions
	seen    map[string]bool // the folders not to enter again, by their paths with links resolved
	links   []string        // the symbolic links to folders, which are followed last
	found   []string
}

func (w *walker) folder(dir string) error {
	resolved := realPath(dir)
	if w.seen[resolved] {
		return nil
	}
	w.seen[resolved] = true
	entries, err := os.ReadDir(dir)
	if err != nil {
		return unreadableFolder{dir, err}
	}
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		switch mode := modeOf(name, e); {
		case mode.IsRegular() && isSpec(name):
			w.found = append(w.found, name)
		case !mode.IsDir() || !w.deep || hidden(e.Name()) || e.Name() == "cue.mod" || w.without.match(name):
		case !e.IsDir():
			w.links = append(w.links, name)
		case err == nil:
			err = w.folder(name)
		}
	}
	return err
}

// unreadableFolder is the error for a folder that cannot be listed, such as the lost+found of a volume.
type unreadableFolder struct {
	name  string
	cause error
}

func (e unreadableFolder) Error() string {
	return "cannot read this folder: " + reason(e.cause) + ". If it has no specs, skip it with --exclude " + filepath.Base(e.name)
}

// modeOf returns the type of an entry or, for a link, of its target. A broken link counts as a
// file, so that it is reported if it has the name of a spec.
func modeOf(name string, e fs.DirEntry) fs.FileMode {
	if e.Type()&fs.ModeSymlink == 0 {
		return e.Type()
	}
	if info, err := os.Stat(name); err == nil {
		return info.Mode().Type()
	}
	return 0
}

// realPath returns the absolute path of dir without links, as far as it can be found.
func realPath(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		return resolved
	}
	return dir
}

// isSpec reports whether a file in a folder is read: one with a known extension. Hidden files, and
// CUE's tools and tests, are not read.
func isSpec(name string) bool {
	return kindOf(name) != 0 && !hidden(filepath.Base(name)) &&
		!strings.HasSuffix(name, "_tool.cue") && !strings.HasSuffix(name, "_test.cue")
}

func hidden(name string) bool {
	return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_")
}
