// Command typecheck reports the type errors that the module has on the platforms in its arguments, such as
// windows/amd64. It takes seconds for each, whereas go vet would first compile every dependency for that platform.
// It includes the test files, because a helper that they share may be in a file for Unix only.
package main

import (
	"log"
	"os"
	"strings"

	"golang.org/x/tools/go/packages"
)

// fromSource loads the dependencies from their source, too. Without NeedDeps, the go command would compile them.
const fromSource = packages.NeedName | packages.NeedImports | packages.NeedDeps | packages.NeedSyntax | packages.NeedTypes

func main() {
	log.SetFlags(0)
	if len(os.Args) < 2 {
		log.Fatal("usage: typecheck OS/ARCH...")
	}
	for _, platform := range os.Args[1:] {
		system, arch, _ := strings.Cut(platform, "/")
		env := append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
		loaded, err := packages.Load(&packages.Config{Mode: fromSource, Env: env, Tests: true}, "./...")
		if err != nil {
			log.Fatalf("%s: %v", platform, err)
		}
		if packages.PrintErrors(loaded) > 0 || len(loaded) == 0 {
			log.Fatalf("%s: the module does not compile", platform)
		}
		log.Printf("%s: %d packages have no type errors", platform, len(loaded))
	}
}
