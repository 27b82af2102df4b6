// Command apidiff compares the public packages of two copies of a module, and fails if a program that compiles with
// the first might not compile with the second. The check of the same name compares the last release with this tree.
//
//	go run ./internal/tools/apidiff OLD-FOLDER NEW-FOLDER
package main

import (
	"go/types"
	"log"
	"os"
	"strings"

	"golang.org/x/exp/apidiff"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: apidiff OLD-FOLDER NEW-FOLDER")
	}
	before, err := loadAPI(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	after, err := loadAPI(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	changes := incompatibleChanges(before, after)
	if len(changes) > 0 {
		log.Fatalf("These changes break programs that import the public packages:\n%s", strings.Join(changes, "\n"))
	}
	log.Print("The public packages have no incompatible change.")
}

// incompatibleChanges describes what breaks between two results of loadAPI.
func incompatibleChanges(before, after *types.Package) (messages []string) {
	for _, change := range apidiff.Changes(before, after).Changes {
		if !change.Compatible {
			message := strings.TrimPrefix(change.Message, typePrefix)
			messages = append(messages, strings.TrimPrefix(message, valuePrefix))
		}
	}
	return messages
}
