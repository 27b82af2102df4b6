package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
)

// user runs the program. Kubernetes accepts only a number as a proof that it is not root.
const user = "65532:65532"

// image writes a container image in the format of `docker save`. It has the program and
// what it needs of a machine. The program has time zones and certificate authorities itself.
func (r release) image(p program) error {
	files := []file{
		{"etc/passwd", 0o644, []byte("root:x:0:0:root:/:/sbin/nologin\naggrun:x:65532:65532:aggrun:/tmp:/sbin/nologin\n")},
		{"etc/group", 0o644, []byte("root:x:0:\naggrun:x:65532:\n")},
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
