// Command longtests runs, at full size, only those tests that do more at full size than under a plain `go test ./...`.
// Together the two commands cover the full-size suite without running the other tests twice. Run it in the root of the
// module. With -n, it lists the tests instead of running them. With -skip, it leaves out those that another check runs.
// With -part, it takes only a part of the rest.
//
// The command finds these tests by reading the source. A test depends on its size if it uses package testsize, directly
// or through other declarations in the test files of its package. It also does if its name appears as a string in those
// files, as it does in a list of tests that run only at full size. Declarations are matched by name alone, so the
// command may select a test needlessly, but it does not miss one.
package main

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("longtests: ")
	dry := flag.Bool("n", false, "print the tests, and run none")
	skip := regexp.MustCompile(`^$`)
	flag.TextVar(skip, "skip", skip, "leave out the tests whose IMPORTPATH.NAME matches `REGEXP`")
	part := flag.String("part", "1/1", "run only the `PART` of the tests, such as 2/3 for the second of three")
	flag.Parse()
	packages, tests, err := find(skip)
	if err != nil {
		log.Fatal(err)
	}
	if tests, err = partOf(tests, *part); err != nil {
		log.Fatal(err)
	}
	if *dry {
		fmt.Println(strings.Join(tests, "\n"))
		return
	}
	test := exec.Command("go", append([]string{"test", "-timeout", "30m", "-run", "^(" + strings.Join(tests, "|") + ")$"}, packages...)...)
	test.Env, test.Stdout, test.Stderr = append(os.Environ(), variable+"=1"), os.Stdout, os.Stderr
	if err := test.Run(); err != nil {
		log.Fatal(err)
	}
}

// partOf returns the tests that are in a part such as 2/3.
func partOf(tests []string, part string) (inside []string, err error) {
	var nth, parts int
	if _, err := fmt.Sscanf(part, "%d/%d", &nth, &parts); err != nil || nth < 1 || nth > parts {
		return nil, fmt.Errorf("-part is %q, but expected a part such as 2/3", part)
	}
	for i := nth - 1; i < len(tests); i += parts {
		inside = append(inside, tests[i])
	}
	return inside, nil
}

// find returns the tests of the module that depend on their size, and their packages. It leaves out those that skip
// matches.
func find(skip *regexp.Regexp) (packages, tests []string, err error) {
	list := exec.Command("go", "list", "-f", `{{.ImportPath}}{{"\t"}}{{.Dir}}{{"\t"}}{{join .Imports " "}}`, "./...")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, nil, err
	}
	for line := range strings.Lines(string(out)) {
		columns := strings.Split(line, "\t")
		name, dir, imports := columns[0], columns[1], columns[2]
		if strings.Contains(imports, "/internal/tools/testsize") {
			return nil, nil, fmt.Errorf("%s imports testsize outside of its test files, which hides the tests that depend on it: pass the size as an argument", name)
		}
		files, err := parseTests(dir)
		if err != nil {
			return nil, nil, err
		}
		sized, all := sizedTests(files)
		sized = slices.DeleteFunc(sized, func(test string) bool { return skip.MatchString(name + "." + test) })
		if len(sized) > 0 {
			fmt.Printf("%s: %d of %d tests\n", name, len(sized), all)
			packages, tests = append(packages, name), append(tests, sized...)
		}
	}
	if len(tests) == 0 {
		return nil, nil, fmt.Errorf("no test depends on %s", variable)
	}
	slices.Sort(tests)
	return packages, slices.Compact(tests), nil
}

func parseTests(dir string) (files []*ast.File, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, e.Name()), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}
