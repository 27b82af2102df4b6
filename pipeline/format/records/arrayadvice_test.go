package records

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/aggrun/aggrun/spec"
)

func TestQuotedElementsBesideExcludedOnes(t *testing.T) {
	f := func(isReported bool, records ...string) {
		t.Helper()
		w := watch(t, func(p *spec.Pipeline) {
			p.Sources[0].Fields = []string{"*", "*[:]"}
			p.Sources[0].ExcludeFields = []string{"w[1]", "w[3:5]"}
		})
		var all string
		for _, record := range records {
			_, log := w.decode(record)
			all += log
		}
		if isReported && !strings.Contains(all, "field w[:] ") || !isReported && all != "" {
			t.Errorf("%s: got %q", records, all)
		}
	}
	const numbers = `{"w":[1,2,3]}`
	f(false, numbers, `{"w":[1,"5",3]}`)
	f(false, numbers, `{"w":[1,true,3,"5","6"]}`)
	f(false, numbers, `{"w":[1,"5","60"]}`)
	f(true, numbers, `{"w":["1","5","60"]}`)
	f(true, numbers, `{"w":[1,true,true]}`)
	f(true, numbers, `{"w":[1,"5",true]}`)
	f(true, numbers, `{"w":[1,"5",3]}`, `{"w":[null,null,"60"]}`)
	f(true, `{"w":[null,"5","60"]}`)
}

func TestAdviceForArraysSparesThoseInUse(t *testing.T) {
	f := func(fields []string, aggregate, record, want string) {
		t.Helper()
		w := watch(t, func(p *spec.Pipeline) {
			p.Sources[0].Fields = fields
			p.Aggregates = []spec.Named{{Name: "pooled", Text: aggregate}}
		})
		if _, log := w.decode(record); !strings.Contains(log, want) {
			t.Errorf("%s with %q and %s: got %s", record, fields, aggregate, log)
		}
	}
	const three = `{"wave":[1,2],"a":[1],"b":[2]}`
	f(nil, "count()", `{"w":[1,2]}`, "fields=[w[:]] write=\"`fields: ['*', '*[:]']`")
	f(nil, "count()", three, "`fields: ['*', '*[:]']`")
	f(nil, "mean(wave[*])", three, "`fields: ['*', 'a[:]', 'b[:]']`")
	f([]string{"*", "wave[0:2]"}, "count()", three, "`fields: ['*', 'wave[0:2]', 'a[:]', 'b[:]']`")
}

func TestKeysThatNoSpecCanRead(t *testing.T) {
	for _, record := range []string{`{"c[*]":[3]}`, `{"$key":[3]}`, `{"$record.a":[3]}`, `{"$record.a":3}`, `{"$record":{"a":3}}`} {
		for _, fields := range [][]string{nil, {"*", "*[:]"}} {
			w := watch(t, func(p *spec.Pipeline) { p.Sources[0].Fields = slices.Clone(fields) })
			if _, log := w.decode(record); !strings.Contains(log, "are not aggregated") || strings.Contains(log, "write=") {
				t.Errorf("%s with %q: got %s", record, fields, log)
			}
		}
	}
}

// An array with a null joins, but that does not show that it ever held numbers.
func TestArrayOfNullsIsNoTypeChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newChanging(t, `format: json, fields: ["*", "*[:]"]`)
		w.read("t", "", `{"x":[null]}`)
		w.read("t", "", `{"x":[{"code":"hot"}]}`)
	})
}

func TestAdviceSparesAnArrayWithExcludedElements(t *testing.T) {
	for excluded, want := range map[string]string{"raw[0:2]": "['*', 'a[:]']", "raw[*]": "['*', '*[:]']"} {
		w := watch(t, func(p *spec.Pipeline) { p.Sources[0].ExcludeFields = []string{excluded} })
		if _, log := w.decode(`{"raw":[1,2],"a":[1]}`); !strings.Contains(log, want) {
			t.Errorf("without %s: got %s", excluded, log)
		}
	}
}
