package initspec

import (
	"errors"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestLongsAreNotTakenForSchemaIDs(t *testing.T) {
	none := func(string) (*registry.Client, error) { return nil, nil }
	long := &kgo.Record{Value: []byte("\x00\x00\x00\x00\x00\x00\x00\x2a")}
	_, err := decodeRegistered(t.Context(), none, long, map[string]error{})
	if !errors.As(err, new(unreadable)) || !strings.Contains(err.Error(), "LongSerializer") {
		t.Errorf("got %v", err)
	}
}
