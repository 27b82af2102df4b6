package testsize

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Suite is the tests of a package, some of which belong only to the full size. Those are
// the costly variations of something that a test of the quick size covers too: each
// feature keeps one.
type Suite struct {
	M        interface{ Run() int } // the argument of TestMain
	LongOnly []string               // names of tests
}

// Run runs the tests of the current size, and returns the exit code. A test that is asked
// for with -run runs at any size.
func (s Suite) Run() int {
	flag.Parse()
	if !Long() && os.Getenv("GOGC") == "" {
		// Or else each worker in this process would undo what TestMain has told the garbage collector.
		_ = os.Setenv("GOGC", "400")
	}
	if flag.Lookup("test.run").Value.String() != "" || flag.Lookup("test.skip").Value.String() != "" {
		return s.M.Run()
	}
	if err := s.skipOthers(); err != nil {
		fmt.Println(err)
		return 1
	}
	return s.M.Run()
}

// skipOthers leaves out the tests that belong to another size.
func (s Suite) skipOthers() error {
	if err := s.checkNames("."); err != nil {
		return err
	}
	if Long() {
		return nil
	}
	fmt.Printf("%d tests belong only to the full size: `make check NAME=test-long SIZE=full` runs them\n", len(s.LongOnly))
	return flag.Set("test.skip", "^("+strings.Join(s.LongOnly, "|")+")$")
}

// checkNames finds a name that no test in a folder has, as after a test was renamed.
func (s Suite) checkNames(folder string) error {
	all, err := testsIn(folder)
	if err != nil {
		return err
	}
	for _, name := range s.LongOnly {
		if !slices.Contains(all, name) {
			return fmt.Errorf("LongOnly has %s, and the package has no such test: correct the name, or remove it", name)
		}
	}
	return nil
}

var testFunction = regexp.MustCompile(`\nfunc ((?:Test|Fuzz)\w+)\(`)

// testsIn returns the names of the tests in a folder, in the order of its files.
func testsIn(folder string) (names []string, err error) {
	files, err := filepath.Glob(filepath.Join(folder, "*_test.go"))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for _, found := range testFunction.FindAllSubmatch(text, -1) {
			names = append(names, string(found[1]))
		}
	}
	return names, nil
}
