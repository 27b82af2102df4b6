package checkpoint_test

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

func TestFingerprintNamesWhatChanged(t *testing.T) {
	base := checkpoint.FingerprintOf(testkit.Sample(nil))
	for want, change := range map[string]func(*spec.Pipeline){
		"window":                          func(p *spec.Pipeline) { p.Window.Size = time.Minute },
		"grace":                           func(p *spec.Pipeline) { p.Window.Grace = time.Minute },
		"operations":                      func(p *spec.Pipeline) { p.Operations = []string{"mean", "max"} },
		"fields or format":                func(p *spec.Pipeline) { p.Sources[0].Fields = []string{"a"} },
		"map":                             func(p *spec.Pipeline) { p.Sources[0].Map = map[string]string{"a": "b"} },
		"min_sample_size or small_sample": func(p *spec.Pipeline) { p.MinSample = 3 },
		"where":                           func(p *spec.Pipeline) { p.Sources[0].Where = "a > 0" },
		"max_future":                      func(p *spec.Pipeline) { p.MaxFuture = time.Hour },
	} {
		if got := base.Changed(checkpoint.FingerprintOf(testkit.Sample(change))); len(got) != 1 || got[0] != want {
			t.Errorf("changed %s: got %v", want, got)
		}
	}
	if got := base.Changed(checkpoint.FingerprintOf(testkit.Sample(func(p *spec.Pipeline) { p.Sources[0].Format = spec.FormatJSON }))); len(got) != 1 {
		t.Errorf("changed the format: got %v", got)
	}
	if got := base.Changed(checkpoint.FingerprintOf(testkit.Sample(func(p *spec.Pipeline) { p.Sources[0].Key = spec.KeyInt64 }))); len(got) != 1 {
		t.Errorf("changed the key: got %v", got)
	}
	for name, change := range map[string]func(*spec.Pipeline){
		"description": func(p *spec.Pipeline) { p.Description = "x" },
		"topics":      func(p *spec.Pipeline) { p.Sources[0].Topics = []string{"y"} },
		"sink":        func(p *spec.Pipeline) { p.Sink.Partitions = 9 },
		"idle":        func(p *spec.Pipeline) { p.Idle = time.Minute },
	} {
		if got := base.Changed(checkpoint.FingerprintOf(testkit.Sample(change))); len(got) != 0 {
			t.Errorf("%s is no part of an answer, but changed %v", name, got)
		}
	}
}

// The fingerprints are those that the last release before the corrections commits.
func TestCorrectedRulesTakeOver(t *testing.T) {
	for _, c := range []struct {
		where, released string
		want            []string
	}{
		{"", "3b0a7f1d0532753d3b0a7f1d4a6c8c5b3b0a7f1d741638a5deb29a685eedd2542dc7d0c4741638a527cce773895cb192811c9dc5811c9dc54db211e5811c9dc5", nil},
		{"a > 0 or b > 0", "4abeb9730532753d3b0a7f1d4a6c8c5b3b0a7f1d741638a5deb29a685eedd2542dc7d0c4741638a527cce773895cb192811c9dc5811c9dc54db211e5811c9dc5", []string{"the rules of another aggrun release"}},
	} {
		released, err := checkpoint.ParseFingerprint(c.released)
		now := checkpoint.FingerprintOf(testkit.Sample(func(p *spec.Pipeline) { p.Sources[0].Where = c.where }))
		if got := now.Changed(released); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("where %q: got %q, %v; want %q", c.where, got, err, c.want)
		}
	}
}

// Keys in Protobuf were binary in that release, so they are other groups now.
func TestKeysAreCorrected(t *testing.T) {
	const aspect = 3 // fields or format, of which group_by is no part
	by := func(name string) uint32 {
		return checkpoint.FingerprintOf(testkit.Sample(func(p *spec.Pipeline) { p.GroupBy = []string{name} }))[aspect]
	}
	if by("$key") == by("site") || by("$key.id") != by("$key") || by("$topic") != by("site") {
		t.Errorf("only keys should have the mark: $key %x, $key.id %x, $topic %x, site %x", by("$key"), by("$key.id"), by("$topic"), by("site"))
	}
}

func TestSchemaFilesAreInTheFingerprint(t *testing.T) {
	with := func(message, content, imported string) checkpoint.Fingerprint {
		return checkpoint.FingerprintOf(testkit.Sample(func(p *spec.Pipeline) {
			p.Sources[0].Format = spec.FormatProtobuf
			p.Sources[0].Schema = &spec.SchemaFile{Message: message, Content: []byte(content), Imports: map[string][]byte{"b.proto": []byte(imported)}}
		}))
	}
	for i, other := range []checkpoint.Fingerprint{with("N", "a", "b"), with("M", "x", "b"), with("M", "a", "x")} {
		if got := with("M", "a", "b").Changed(other); !slices.Equal(got, []string{"fields or format"}) {
			t.Errorf("change %d: got %q", i, got)
		}
	}
}

func TestFingerprintText(t *testing.T) {
	f := testkit.Compiled(t, nil).Fingerprint
	for text, want := range map[string]checkpoint.Fingerprint{f.String(): f, f.String() + "00000007": f, f.String()[:8]: {0: f[0]}} {
		if got, err := checkpoint.ParseFingerprint(text); err != nil || got != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	if _, err := checkpoint.ParseFingerprint("x"); err == nil {
		t.Error("x is a fingerprint")
	}
}
