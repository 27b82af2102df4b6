package expression

import (
	"hash/crc32"
	"testing"
)

func digestOf(t *testing.T, text string, derived map[string]string) uint64 {
	t.Helper()
	tree, err := new(Parser).Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return tree.Digest(func(name string) uint64 {
		if text, ok := derived[name]; ok {
			return digestOf(t, text, derived)
		}
		return uint64(crc32.ChecksumIEEE([]byte(name)))
	})
}

// distinct has every kind of node. No two of them compute the same.
var distinct = []string{
	"a", "b", "1", "1.5", "9007199254740993", "9007199254740992", `"1"`, "true", "false", "+a", "-a", "not a", "a + b", "b + a", "a - b", "a * b", "a / b",
	"a % b", "a ** b", "a == b", "a != b", "a < b", "a <= b", "a > b", "a >= b", "a and b", "a or b", "a contains b", "a startsWith b", "a endsWith b",
	`a matches "x"`, `a matches "y"`, "a in [1]", "a in [1, 2]", "a ? b : nil", "a ? nil : b", "a ?? b", "a == nil", "a != nil", "abs(a)", "sqrt(a)",
	"(a + b) * c", "a + b * c",
}

// Snapshots hold digests, so the last line must never change.
func TestDigests(t *testing.T) {
	seen, all := map[uint64]string{}, uint64(0)
	for _, text := range distinct {
		d := digestOf(t, text, nil)
		if other, ok := seen[d]; ok {
			t.Errorf("%s and %s have one digest", text, other)
		}
		seen[d], all = text, all*31+d
	}
	if digestOf(t, "(a+b)*c && !d", nil) != digestOf(t, "s * c and not (d)", map[string]string{"s": "a + b"}) {
		t.Error("the spelling changes the digest")
	}
	if all != 0xd41edef521864040 {
		t.Errorf("the digests have changed: %#x", all)
	}
}
