package main

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// user runs the program. Kubernetes accepts only a number as a proof that it is not root.
const user = "65532:65532"

// image writes a container image in the format of `docker save`. It has the program and
// what it needs of a machine. The program has time zones itself.
func (r release) image(p program) error {
	trusted, err := r.authorities()
	if err != nil {
		return err
	}
	files := []file{
		{"etc/passwd", 0o644, []byte("root:x:0:0:root:/:/sbin/nologin\naggrun:x:65532:65532:aggrun:/tmp:/sbin/nologin\n")},
		{"etc/group", 0o644, []byte("root:x:0:\naggrun:x:65532:\n")},
		{"etc/ssl/certs/ca-certificates.crt", 0o644, trusted},
		{"tmp/", 0o1777, nil},
		{"usr/local/bin/aggrun", 0o755, p.data},
	}
	for _, f := range p.papers {
		files = append(files, file{"usr/share/doc/aggrun/" + f.name, f.mode, f.data})
	}
	layer := tarred(files, p.at)
	packed, err := gzipped(layer)
	if err != nil {
		return err
	}
	config, err := json.Marshal(p.config(sha256.Sum256(layer)))
	if err != nil {
		return err
	}
	manifest, err := json.Marshal([]any{map[string]any{
		"Config": "config.json", "RepoTags": []string{"aggrun:" + p.tag()}, "Layers": []string{"layer.tar.gz"},
	}})
	if err != nil {
		return err
	}
	return r.write("aggrun_"+p.version+"_image_"+p.arch+".tar", tarred([]file{
		{"manifest.json", 0o644, manifest}, {"config.json", 0o644, config}, {"layer.tar.gz", 0o644, packed},
	}, p.at))
}

// config returns the configuration of an image with one layer, as the OCI's image
// specification defines it.
func (p program) config(layer [sha256.Size]byte) map[string]any {
	return map[string]any{
		"os": p.os, "architecture": p.arch, "created": p.at,
		"config": map[string]any{
			"User": user, "WorkingDir": "/", "Env": []string{"PATH=/usr/local/bin"}, "Entrypoint": []string{"/usr/local/bin/aggrun"},
			"Labels": map[string]string{
				"org.opencontainers.image.title": "aggrun", "org.opencontainers.image.version": p.version, "org.opencontainers.image.licenses": "MIT",
			},
		},
		"rootfs":  map[string]any{"type": "layers", "diff_ids": []string{fmt.Sprintf("sha256:%x", layer)}},
		"history": []any{map[string]any{"created": p.at, "created_by": "make release"}},
	}
}

// tag is the version as tags of images may be: without a plus.
func (p program) tag() string { return strings.ReplaceAll(p.version, "+", "-") }

// mozilla is the module that has the certificate authorities which Mozilla trusts. The
// go command checks its checksum, so images do not depend on the machine that builds them.
const mozilla = "golang.org/x/crypto/x509roots/fallback@v0.0.0-20261202032733-168022f7de66"

// authorities returns these authorities as TLS libraries read them.
func (r release) authorities() ([]byte, error) {
	found, err := r.modules(mozilla)
	if err != nil {
		return nil, err
	}
	data, err := os.ReadFile(filepath.Join(found[0].Dir, "bundle/bundle.der"))
	if err != nil {
		return nil, err
	}
	roots, err := x509.ParseCertificates(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", mozilla, err)
	}
	var out bytes.Buffer
	for _, root := range roots {
		_ = pem.Encode(&out, &pem.Block{Type: "CERTIFICATE", Bytes: root.Raw}) // a buffer takes everything
	}
	return out.Bytes(), nil
}
