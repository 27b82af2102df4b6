// Package specpath finds the files that a spec names by a path relative to itself.
//
// A path that leaves a linked folder has two readings. If pipelines is a link to checkout/specs, the ../prices.csv of
// pipelines/a.yaml is checkout/prices.csv for a shell, and prices.csv for filepath.Join. Earlier releases knew only the
// second file, so it is still chosen if it exists.
//
// Only links to folders count. A spec that is itself a link, as every file of a Kubernetes ConfigMap is, belongs to the
// folder that has the link.
package specpath

import (
	"os"
	"path/filepath"
)

// Resolve returns the path from the working directory to the file that specFile calls name. If name could also mean
// another file that exists, shadowed is the path of that file.
func Resolve(specFile, name string) (path, shadowed string) {
	name = filepath.FromSlash(name)
	if filepath.IsAbs(name) {
		return name, ""
	}
	besideLink := filepath.Join(filepath.Dir(specFile), name)
	if filepath.IsLocal(name) {
		return besideLink, ""
	}
	target, err := filepath.EvalSymlinks(filepath.Dir(specFile))
	if err != nil {
		return besideLink, ""
	}
	besideTarget := filepath.Join(target, name)

	chosen, err := os.Stat(besideLink)
	if err != nil {
		return besideTarget, ""
	}
	other, err := os.Stat(besideTarget)
	if err != nil || os.SameFile(chosen, other) {
		return besideLink, ""
	}
	return besideLink, besideTarget
}
