package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// These tests pack a few bytes in place of the program. .ci/integrations/deploy/check builds, installs and runs a real release.

const programText = "the program"

func TestArchiveForLinux(t *testing.T) {
	const folder = "aggrun_v1.2.0_linux_arm64"
	files := untar(t, gunzip(t, packed(t, release.archive, target{"linux", "arm64"}, folder+".tar.gz")))
	expectProgram(t, files[folder+"/aggrun"])
	for _, name := range []string{"LICENSE", "aggrun.service"} {
		if len(files[folder+"/"+name].data) == 0 {
			t.Errorf("the archive lacks %s", name)
		}
	}
}

func TestArchiveForWindows(t *testing.T) {
	const folder = "aggrun_v1.2.0_windows_amd64"
	data := packed(t, release.archive, target{"windows", "amd64"}, folder+".zip")
	files, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	must(t, err)
	got, err := fs.ReadFile(files, folder+"/aggrun.exe")
	must(t, err)
	if string(got) != programText {
		t.Errorf("aggrun.exe contains %q", got)
	}
}

// The test follows the references in the image as a container engine would, from the manifest to the entry point.
func TestImage(t *testing.T) {
	files := untar(t, packed(t, release.image, target{"linux", "arm64"}, "aggrun_v1.2.0_image_arm64.tar"))
	var manifests [1]struct {
		Config string
		Layers [1]string
	}
	must(t, json.Unmarshal(files["manifest.json"].data, &manifests))
	var image struct {
		Architecture string
		Config       struct{ Entrypoint [1]string }
		RootFS       struct {
			DiffIDs []string `json:"diff_ids"`
		}
	}
	must(t, json.Unmarshal(files[manifests[0].Config].data, &image))
	layer := gunzip(t, files[manifests[0].Layers[0]].data)
	digest := fmt.Sprintf("sha256:%x", sha256.Sum256(layer))
	if image.Architecture != "arm64" || !slices.Equal(image.RootFS.DiffIDs, []string{digest}) {
		t.Errorf("the configuration is %+v, want arm64 and the layer %s", image, digest)
	}
	expectProgram(t, untar(t, layer)[strings.TrimPrefix(image.Config.Entrypoint[0], "/")])
}

func TestChartHasTheVersion(t *testing.T) {
	files := untar(t, gunzip(t, packed(t, release.chart, targets[0], "aggrun_v1.2.0_chart.tgz")))
	chart := string(files["aggrun/Chart.yaml"].data)
	for _, line := range []string{"version: 1.2.0", "appVersion: v1.2.0"} {
		if !strings.Contains(chart, "\n"+line) {
			t.Errorf("Chart.yaml lacks %q:\n%s", line, chart)
		}
	}
}

func TestChartHasTheRules(t *testing.T) {
	files := untar(t, gunzip(t, packed(t, release.chart, targets[0], "aggrun_v1.2.0_chart.tgz")))
	want, err := os.ReadFile("../../../deploy/prometheus/rules.yaml")
	must(t, err)
	if got := files["aggrun/files/rules.yaml"].data; !bytes.Equal(got, want) {
		t.Errorf("the chart's rules are not those of deploy/prometheus/rules.yaml:\n%s", got)
	}
}

// packed runs one step of a release, and returns the file that it has to write. That file must have a checksum.
func packed(t *testing.T, step func(release, program) error, platform target, name string) []byte {
	t.Helper()
	r := release{source: "../../..", out: t.TempDir()}
	p := program{
		target: platform, data: []byte(programText), version: "v1.2.0", at: time.Unix(1_700_000_000, 0),
		papers: []file{{"LICENSE", 0o644, []byte("the licence")}},
	}
	must(t, step(r, p))
	must(t, r.sum())
	data, err := os.ReadFile(filepath.Join(r.out, name))
	must(t, err)
	listed, err := os.ReadFile(filepath.Join(r.out, "SHA256SUMS"))
	must(t, err)
	if want := fmt.Sprintf("%x  %s\n", sha256.Sum256(data), name); string(listed) != want {
		t.Errorf("the checksums are %q, want %q", listed, want)
	}
	return data
}

func expectProgram(t *testing.T, f file) {
	t.Helper()
	if string(f.data) != programText || f.mode != 0o755 {
		t.Errorf("found %q with mode %o, want the executable program", f.data, f.mode)
	}
}

func gunzip(t *testing.T, data []byte) []byte {
	t.Helper()
	r, err := gzip.NewReader(bytes.NewReader(data))
	must(t, err)
	plain, err := io.ReadAll(r)
	must(t, err)
	return plain
}

func untar(t *testing.T, data []byte) map[string]file {
	t.Helper()
	files := map[string]file{}
	r := tar.NewReader(bytes.NewReader(data))
	for {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		must(t, err)
		content, err := io.ReadAll(r)
		must(t, err)
		files[header.Name] = file{header.Name, header.Mode, content}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
