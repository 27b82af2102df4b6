//go:build unix

package spec

import (
	"os"
	"strings"
	"testing"
)

// Permissions do not stop root, so the folder is unreadable because its path is too long for the system.
func TestUnreadableFolderIsNamed(t *testing.T) {
	write(t, map[string]string{"specs/a.yaml": named("a")})
	root, err := os.OpenRoot("specs")
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	if err := root.MkdirAll("lost+found"+strings.Repeat("/"+strings.Repeat("x", 250), 20), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"specs/...", "spec*/...", "specs/**/*.yaml"} {
		got := loaded(path)
		if !strings.HasPrefix(got, "specs/lost+found/x") || !strings.Contains(got, "--exclude") {
			t.Errorf("%s: %.100s", path, got)
		}
		equal(t, loaded(path, "lost+found"), "specs/a.yaml")
	}
	equal(t, loaded("gone/..."), "gone/...: no such file or directory")
}
