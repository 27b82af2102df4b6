package resident

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"runtime"
	"testing"
)

func TestAChildDoesNotInheritThePeak(t *testing.T) {
	const size = 64 << 20
	runtime.KeepAlive(bytes.Repeat([]byte{1}, size))
	if own := Peak(os.Getpid()); own < size {
		t.Errorf("the peak is %d bytes, although %d were filled", own, size)
	}

	child := exec.CommandContext(t.Context(), "cat")
	input, err := child.StdinPipe()
	if err := errors.Join(err, child.Start()); err != nil {
		t.Fatal(err)
	}
	// This is more than a pipe holds, so the child is running when the write returns.
	if _, err := input.Write(make([]byte, 2<<20)); err != nil {
		t.Fatal(err)
	}
	peak, err := PeakUntilExit(child.Process.Pid, func() error { return errors.Join(input.Close(), child.Wait()) })
	if err != nil || peak == 0 || peak >= size {
		t.Errorf("cat has a peak of %d bytes, and the error %v", peak, err)
	}
}
