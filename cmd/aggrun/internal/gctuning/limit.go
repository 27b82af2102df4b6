package gctuning

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// Limit is the value of --memory-limit. The zero value stands for the limit that the system sets.
type Limit struct {
	text  string
	bytes int64 // 0 unless a size is given
}

const (
	off = "off"
	// leastLimit catches a size whose unit was forgotten.
	leastLimit = 32e6
)

// units has the suffixes of both GOMEMLIMIT and Kubernetes.
var units = map[string]float64{
	"": 1, "M": 1e6, "MB": 1e6, "G": 1e9, "GB": 1e9, "Mi": 1 << 20, "MiB": 1 << 20, "Gi": 1 << 30, "GiB": 1 << 30,
}

// Type implements pflag.Value.
func (*Limit) Type() string { return "size" }

func (l *Limit) String() string { return l.text }

// Set implements pflag.Value.
func (l *Limit) Set(text string) error {
	if text == off {
		*l = Limit{text: off}
		return nil
	}
	unit := strings.TrimLeft(text, "0123456789.")
	number, err := strconv.ParseFloat(strings.TrimSuffix(text, unit), 64)
	bytes := number * units[unit]
	if err != nil || bytes < leastLimit || bytes >= math.MaxInt64 {
		return errors.New("expected off, or a size of at least 32MB, such as 512MiB or 2GB")
	}
	*l = Limit{text: text, bytes: int64(bytes)}
	return nil
}

// Bytes returns the limit before which a pipeline is stopped, with 0 for none. Unless the flag is given, that is the
// limit of the control group or else the memory of the machine.
func (l *Limit) Bytes() (limit int64) {
	if l.text != "" {
		return l.bytes
	}
	for _, provider := range []memlimit.Provider{memlimit.FromCgroup, memlimit.FromSystem} {
		bytes, err := provider()
		isLimit := err == nil && bytes > 0 && bytes < math.MaxInt64
		if isLimit && (limit == 0 || int64(bytes) < limit) {
			limit = int64(bytes)
		}
	}
	return limit
}

// ofProcess returns the limit from which Go's own is derived: the given size, unless the control group allows less.
func (l *Limit) ofProcess() (uint64, error) {
	ofGroup, err := memlimit.FromCgroup()
	groupAllowsLess := err == nil && ofGroup <= uint64(l.bytes)
	if l.bytes > 0 && !groupAllowsLess {
		return uint64(l.bytes), nil
	}
	return ofGroup, err
}
