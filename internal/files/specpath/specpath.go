// Package specpath finds the files that a spec names by a path relative to itself.
//
// A path that leaves a linked folder has two readings. If pipelines is a link to checkout/specs, the ../prices.csv of
// pipelines/a.yaml is checkout/prices.csv for a shell, and prices.csv for filepath.Join. The one that exists is
// chosen, and it is an error if both do.
//
// Only links to folders count. A spec that is itself a link, as every file of a Kubernetes ConfigMap is, belongs to the
// folder that has the link.
package specpath

import (
	"fmt"
	"os"
	"path/filepath"
)

// Resolve returns the path from the working directory to the file that specFile calls name. It fails only if name can mean two files.
//
//nolint:nilerr // A file that cannot be found is reported by whoever opens it.
func Resolve(specFile, name string) (string, error) {
	name = filepath.FromSlash(name)
	if filepath.IsAbs(name) {
		return name, nil
	}
	besideLink := filepath.Join(filepath.Dir(specFile), name)
	if filepath.IsLocal(name) {
		return besideLink, nil
	}
	target, err := filepath.EvalSymlinks(filepath.Dir(specFile))
	if err != nil {
		return besideLink, nil
	}
	besideTarget := filepath.Join(target, name)

	first, err := os.Stat(besideLink)
	if err != nil {
		return besideTarget, nil
	}
	second, err := os.Stat(besideTarget)
	if err != nil || os.SameFile(first, second) {
		return besideLink, nil
	}
	return "", fmt.Errorf("the folder of this spec is reached through a link, so %s can mean both %s and %s. "+
		"Remove the file that you do not mean, or write an absolute path", name, besideLink, besideTarget)
}
