package expression

import "testing"

func TestIgnoresGroups(t *testing.T) {
	for pattern, want := range map[string]bool{
		`msg=(?:"([^"]*)"|(\S+))`: true,
		`msg="([^"]*)"|msg=(\S+)`: true,
		`(?P<a>x)|y|(?P<b>z)`:     true,
		`(https?://)?([^/]+)`:     true,
		`(a){0,2}(b)`:             true,
		`(?:(a)|(b))+`:            true,
		`msg=("([^"]*)"|(\S+))`:   false,
		`(\d+(\.\d+)?)(ms|s)`:     false,
		`(\w+) (?:(a)|(b))`:       false,
		`took(?: (\d+)(ms|s))?`:   false,
		`(?:(\d+)(ms|s)|-)`:       false,
		`(a){1,2}(b)`:             false,
		`(a)+(b)`:                 false,
		`(a)|\(b\)|[(c)]|\Q(d)\E`: false,
		`a|b`:                     false,
	} {
		tree, err := new(Parser).Parse("extract(s, `" + pattern + "`)")
		if err != nil {
			t.Fatal(err)
		}
		if got := tree.Root().IgnoresGroups(); got != want {
			t.Errorf("%s: got %t, want %t", pattern, got, want)
		}
	}
}
