// Package zones loads time zones from the newest data that is available.
//
// Go's time.LoadLocation uses the data of the machine, however old it is, and falls back to that of the Go release.
// With outdated rules, a window of one local day can begin an hour off without any error. So aggrun has its own copy of
// the data, and Load looks for a zone in this order:
//
//  1. in the folder or zip file that $ZONEINFO names;
//  2. in the data of the machine, if it declares a later release than the built-in data;
//  3. in the built-in data.
//
// The built-in data, zoneinfo.zip, is compiled from the IANA Time Zone Database (https://www.iana.org/time-zones),
// which is in the public domain. The command internal/tools/zones updates it.
package zones

import (
	"archive/zip"
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"sync"
	"time"
)

//go:embed zoneinfo.zip
var builtIn []byte

// MachineFolder is where Linux and macOS have their data.
const MachineFolder = "/usr/share/zoneinfo"

// VersionFile has the release of a folder's data, on macOS and in the built-in data.
const VersionFile = "+VERSION"

// Data is a set of time zones.
type Data struct {
	Release string // such as 2026a; "" if the data does not say
	where   string
	files   fs.FS
}

// BuiltIn returns the data in the program.
func BuiltIn() Data { return dataOf("built in", unzip(builtIn)) }

// At returns the data in a folder or a zip file. It has no zones if that cannot be read.
func At(path string) Data {
	if content, err := os.ReadFile(path); err == nil {
		return dataOf(path, unzip(content))
	}
	return dataOf(path, os.DirFS(path))
}

func unzip(content []byte) fs.FS {
	files, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return &zip.Reader{}
	}
	return files
}

var release = regexp.MustCompile(`^(?:# version )?(\d{4}[a-z])`)

func dataOf(where string, files fs.FS) Data {
	d := Data{where: where, files: files}
	for _, name := range []string{VersionFile, "tzdata.zi"} {
		text, _ := fs.ReadFile(files, name) // then the release is not known
		if m := release.FindSubmatch(text); m != nil {
			d.Release = string(m[1])
		}
	}
	return d
}

func (d Data) String() string {
	return fmt.Sprintf("%s (%s)", cmp.Or(d.Release, "of an unknown release"), d.where)
}

func (d Data) load(name string) (*time.Location, error) {
	content, err := fs.ReadFile(d.files, name)
	if err != nil {
		return nil, err
	}
	return time.LoadLocationFromTZData(name, content)
}

// search is the data in which a zone is looked for, in order.
type search []Data

func searchOf(zoneinfo, machine string) search {
	s := search{BuiltIn()}
	if d := At(machine); d.Release > s[0].Release {
		s = search{d, s[0]}
	}
	if zoneinfo != "" {
		d := At(zoneinfo)
		d.where = "ZONEINFO=" + zoneinfo
		s = append(search{d}, s...)
	}
	return s
}

var inUse = sync.OnceValue(func() search { return searchOf(os.Getenv("ZONEINFO"), MachineFolder) })

// Load returns the time zone with a name.
func Load(name string) (*time.Location, error) { return inUse().load(name) }

func (s search) load(name string) (*time.Location, error) {
	for _, d := range s {
		if zone, err := d.load(name); err == nil {
			return zone, nil
		}
	}
	return time.LoadLocation(name) // a name that only this machine has, such as posix/Europe/Berlin
}

// InUse says which data Load takes.
func InUse() string { return inUse().String() }

func (s search) String() string {
	if len(s) == 1 || s[0].Release >= s[1].Release {
		return s[0].String()
	}
	return fmt.Sprintf("%s, falling back to %s for missing zones", s[0], s[1])
}
