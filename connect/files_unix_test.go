//go:build unix

package connect

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestReadFileRefusesPipesAndDevices(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{fifo, "/dev/zero", "/dev/null"} {
		if data, err := readFile(name, mostSecret); err == nil || !strings.HasSuffix(err.Error(), "not a regular file of at most 64 KiB") {
			t.Errorf("%s: %d bytes, %v", name, len(data), err)
		}
	}
}
