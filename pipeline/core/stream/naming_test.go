package stream

import "testing"

func TestNaming(t *testing.T) {
	taken := map[string]string{"count": "", "x_max": ""}
	for _, c := range []struct {
		naming          Naming
		op, field, want string
	}{
		{Naming{}, "mean", "wave[3].x", "mean_wave_3_x"},
		{Naming{Template: "{field}"}, "mean", "wave[3].x", "wave_3_x"},
		{Naming{Template: "{field}"}, "mean", "95th", "_95th"},
		{Naming{Template: "{field}"}, "mean", "_a", "_a"},
		{Naming{Template: "{field}"}, "mean", "", "mean_"},
		{Naming{Template: "{field}", Verbatim: true}, "mean", "95th {operation}", "95th {operation}"},
		{Naming{Template: "{field}", Taken: taken}, "mean", "count", "mean_count"},
		{Naming{Template: "{field}_{operation}", Taken: taken}, "max", "count", "count_max"},
		{Naming{Template: "{field}_{operation}", Taken: taken}, "max", "x", "max_x"},
	} {
		if got := c.naming.Of(c.op, c.field); got != c.want {
			t.Errorf("%+v: %s of %q is %q, want %q", c.naming, c.op, c.field, got, c.want)
		}
	}
}

func TestSplitUndoesFill(t *testing.T) {
	operations := []string{"first", "first_time", "mean", "time_weighted_mean"}
	for _, template := range []string{"", "{field}_{operation}", "a_{operation}_{field}_1m"} {
		n := Naming{Template: template}
		for _, want := range operations {
			if op, field := n.Split(n.Fill(want, "x_y"), operations); op != want || field != "x_y" {
				t.Errorf("%q: %s of x_y is taken for %s of %s", template, want, op, field)
			}
		}
		if op, _ := n.Split("other", operations); op != "" {
			t.Errorf("%q: other is taken for a result of %s", template, op)
		}
	}
}
