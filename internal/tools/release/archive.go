package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"
)

// file is an entry of an archive or image. Folders end in a slash.
type file struct {
	name string
	mode int64
	data []byte
}

// archive writes the program with its licences and, for Linux, its systemd unit: a zip
// file for Windows, a tar file for the others.
func (r release) archive(p program) error {
	files := append([]file{{p.file(), 0o755, p.data}}, p.papers...)
	if p.os == "linux" {
		unit, err := os.ReadFile(filepath.Join(r.source, "deploy/systemd/aggrun.service"))
		if err != nil {
			return err
		}
		files = append(files, file{"aggrun.service", 0o644, unit})
	}
	for i := range files {
		files[i].name = path.Join(p.name(), files[i].name)
	}
	pack, ending := tarGz, ".tar.gz"
	if p.os == "windows" {
		pack, ending = zipped, ".zip"
	}
	data, err := pack(files, p.at)
	if err != nil {
		return err
	}
	return r.write(p.name()+ending, data)
}

// chart writes the Helm chart with the version of the program, which is also the
// default tag of its image.
func (r release) chart(p program) error {
	root := os.DirFS(filepath.Join(r.source, "deploy/helm"))
	numbered := strings.NewReplacer("version: 0.0.0", "version: "+p.version[1:], `appVersion: ""`, "appVersion: "+p.tag())
	var files []file
	err := fs.WalkDir(root, "aggrun", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := fs.ReadFile(root, name)
		if path.Base(name) == "Chart.yaml" {
			data = []byte(numbered.Replace(string(data)))
		}
		files = append(files, file{name, 0o644, data})
		return err
	})
	if err != nil {
		return err
	}
	data, err := tarGz(files, p.at)
	if err != nil {
		return err
	}
	return r.write("aggrun_"+p.version+"_chart.tgz", data)
}

func tarGz(files []file, at time.Time) ([]byte, error) { return gzipped(tarred(files, at)) }

func gzipped(data []byte) ([]byte, error) {
	var out bytes.Buffer
	packed := gzip.NewWriter(&out)
	if _, err := packed.Write(data); err != nil {
		return nil, err
	}
	err := packed.Close()
	return out.Bytes(), err
}

// tarred returns a tar file whose entries belong to root.
func tarred(files []file, at time.Time) []byte {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, f := range files {
		header := &tar.Header{Name: f.name, Mode: f.mode, Size: int64(len(f.data)), ModTime: at, Typeflag: tar.TypeReg}
		if strings.HasSuffix(f.name, "/") {
			header.Typeflag = tar.TypeDir
		}
		if err := w.WriteHeader(header); err != nil {
			panic(err) // a buffer takes everything, and the headers are ours
		}
		_, _ = w.Write(f.data)
	}
	_ = w.Close()
	return out.Bytes()
}

func zipped(files []file, at time.Time) ([]byte, error) {
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for _, f := range files {
		header := &zip.FileHeader{Name: f.name, Method: zip.Deflate, Modified: at.UTC()}
		header.SetMode(fs.FileMode(f.mode))
		entry, err := w.CreateHeader(header)
		if err != nil {
			return nil, err
		}
		if _, err := entry.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}
