// Command zones replaces the time zone data that is built into aggrun, internal/files/zones/zoneinfo.zip. Run it in the root
// of the module, or use `make zones`:
//
//	go run ./internal/tools/zones FOLDER
//
// FOLDER must contain the compiled zones and their source file, tzdata.zi. Both /usr/share/zoneinfo and the folder
// tzdata/zoneinfo of Python's tzdata package do. The same folder always gives the same bytes.
package main

import (
	"archive/zip"
	"bytes"
	"fmt"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/zones"
)

const target = "internal/files/zones/zoneinfo.zip"

func main() {
	log.SetFlags(0)
	log.SetPrefix("zones: ")
	if len(os.Args) != 2 {
		log.Fatal("want one folder with time zone data, such as " + zones.MachineFolder)
	}
	if err := replace(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func replace(folder string) error {
	data, own := zones.At(folder), zones.BuiltIn()
	if data.Release == "" || data.Release < own.Release {
		return fmt.Errorf("found data %s, want %s or later", data, own.Release)
	}
	files, err := read(folder)
	if err != nil {
		return err
	}
	files[zones.VersionFile] = []byte(data.Release + "\n")
	packed, err := pack(files)
	if err != nil {
		return err
	}
	return os.WriteFile(target, packed, 0o644)
}

// read returns the files of the zones (Z NAME) and links (L ZONE NAME) that tzdata.zi lists.
func read(folder string) (map[string][]byte, error) {
	source, err := os.ReadFile(filepath.Join(folder, "tzdata.zi"))
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for line := range strings.Lines(string(source)) {
		words := strings.Fields(line)
		if len(words) < 3 || words[0] != "Z" && words[0] != "L" {
			continue
		}
		name := words[1]
		if words[0] == "L" {
			name = words[2]
		}
		if files[name], err = os.ReadFile(filepath.Join(folder, name)); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// pack does not compress, so that Go's own reader of $ZONEINFO can take the file too.
func pack(files map[string][]byte) ([]byte, error) {
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		w, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
		if err == nil {
			_, err = w.Write(files[name])
		}
		if err != nil {
			return nil, err
		}
	}
	err := archive.Close()
	return packed.Bytes(), err
}
