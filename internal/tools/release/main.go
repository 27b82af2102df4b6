// Command release builds the files of a release into one folder, and is run by `make release`. For each platform it
// builds the program, an archive, a bill of materials and, for Linux, a container image. It also packages the Helm
// chart in deploy/helm/aggrun, and writes the checksums of all these files.
//
// The build is reproducible: the same commit and the same Go version give the same bytes. To that end, the version and
// the timestamps of all files come from the build information that Go stores in the program, which has the tag and the
// time of the commit.
package main

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/aggrun/aggrun/internal/files/zones"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("release: ")
	r := release{}
	flag.StringVar(&r.source, "source", ".", "`FOLDER` of the checkout")
	flag.StringVar(&r.out, "out", "dist", "new `FOLDER` for the release")
	flag.StringVar(&r.bill, "bill", "", "`COMMAND` that runs cyclonedx-gomod")
	only := flag.String("only", "", "build only for `OS/ARCH,...`; by default for all")
	flag.Parse()
	warnOfOldZones()
	chosen, err := choose(*only)
	if err := cmp.Or(err, r.make(chosen)); err != nil {
		log.Fatal(err)
	}
}

// warnOfOldZones is no error, and the release does not take the newer data, since an old tag has to give the
// same bytes on any machine.
func warnOfOldZones() {
	if own, machine := zones.BuiltIn(), zones.At(zones.MachineFolder); machine.Release > own.Release {
		log.Printf("the time zone data is %s, but there is %s: before you tag a release, run make zones, and commit the result", own, machine)
	}
}

// release is what a release is made from, and where it goes.
type release struct{ source, out, bill string }

// choose returns the targets that a list such as "linux/amd64,linux/arm64" names.
func choose(list string) ([]target, error) {
	if list == "" {
		return targets, nil
	}
	var chosen []target
	for _, text := range strings.Split(list, ",") {
		system, arch, _ := strings.Cut(text, "/")
		if !slices.Contains(targets, target{system, arch}) {
			return nil, fmt.Errorf("-only %s: want some of %v", text, targets)
		}
		chosen = append(chosen, target{system, arch})
	}
	return chosen, nil
}

func (r release) make(chosen []target) error {
	if err := os.Mkdir(r.out, 0o755); err != nil {
		return err
	}
	var all sync.WaitGroup
	slots := make(chan struct{}, runtime.NumCPU()) // a linker uses one processor
	errs := make([]error, len(chosen))
	for i, t := range chosen {
		all.Go(func() {
			slots <- struct{}{}
			errs[i] = r.deliver(t)
			<-slots
		})
	}
	all.Wait()
	return cmp.Or(errors.Join(errs...), r.sum())
}

// deliver writes the files of one target.
func (r release) deliver(t target) error {
	p, err := r.build(t)
	if err == nil {
		p.papers, err = r.licences(p)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", t, err)
	}
	steps := []func(program) error{r.archive, r.describe}
	if t.os == "linux" {
		steps = append(steps, r.image)
	}
	if t == targets[0] {
		steps = append(steps, r.chart)
	}
	for _, step := range steps {
		if err := step(p); err != nil {
			return fmt.Errorf("%s: %w", t, err)
		}
	}
	return nil
}

// sums is the name of the list of checksums, in the format of sha256sum.
const sums = "SHA256SUMS"

func (r release) sum() error {
	files, err := os.ReadDir(r.out) // sorted by name
	if err != nil {
		return err
	}
	var lines strings.Builder
	for _, f := range files {
		data, err := os.ReadFile(filepath.Join(r.out, f.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&lines, "%x  %s\n", sha256.Sum256(data), f.Name())
	}
	if lines.Len() == 0 {
		return errors.New("nothing was built")
	}
	return r.write(sums, []byte(lines.String()))
}

func (r release) write(name string, data []byte) error {
	return os.WriteFile(filepath.Join(r.out, name), data, 0o644)
}
