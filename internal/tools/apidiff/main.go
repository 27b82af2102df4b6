// Command apidiff compares the public packages of two copies of a module. It fails if a program that compiles with the
// first might not compile with the second, or if the new exported names are not exactly those that a file lists. The
// check of the same name compares the last release with this tree, and has its list in added.txt.
//
//	go run ./internal/tools/apidiff OLD-FOLDER NEW-FOLDER LIST-FILE
package main

import (
	"errors"
	"go/types"
	"log"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 4 {
		log.Fatal("usage: apidiff OLD-FOLDER NEW-FOLDER LIST-FILE")
	}
	if err := run(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		log.Fatal(err)
	}
	log.Print("The public packages have no incompatible change, and no new name that is not listed.")
}

// run returns one error that describes all problems.
func run(oldFolder, newFolder, listFile string) error {
	list, err := os.ReadFile(listFile)
	if err != nil {
		return err
	}
	before, err := loadAPI(oldFolder)
	if err != nil {
		return err
	}
	after, err := loadAPI(newFolder)
	if err != nil {
		return err
	}
	broken, added := compare(before, after)
	problems := checkAdded(added, listFile, string(list))
	if len(broken) > 0 {
		problems = append(problems, "These changes break programs that import the public packages:\n"+strings.Join(broken, "\n"))
	}
	if len(problems) > 0 {
		return errors.New(strings.Join(problems, "\n"))
	}
	return nil
}

// compare describes what breaks between two results of loadAPI, and returns the names that only the second has. The fields
// and methods of a type that no program could reach before are not named separately.
func compare(before, after *types.Package) (broken, added []string) {
	for _, change := range apidiff.Changes(before, after).Changes {
		message := strings.TrimPrefix(change.Message, typePrefix)
		message = strings.TrimPrefix(message, valuePrefix)
		name, isAdded := strings.CutSuffix(message, ": added")
		switch {
		case !change.Compatible:
			broken = append(broken, message)
		case isAdded:
			added = append(added, plainName(name))
		}
	}
	broken = append(broken, narrowedFunctions(before, after)...)
	slices.Sort(added)
	return broken, slices.Compact(added)
}

// plainName spells a method like a field, as in spec.Top.String. The library writes its import path first, and then the
// receiver as a type of our merged package, as in example.com/m/spec.(*api.spec.Top).String.
func plainName(name string) string {
	name = strings.NewReplacer("(*", "", ")", "").Replace(name)
	if _, method, isMethod := strings.Cut(name, "."+mergedPath+"."); isMethod {
		return method
	}
	return name
}
