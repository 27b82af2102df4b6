package advice

import "testing"

func TestCommandsQuoteTheirArguments(t *testing.T) {
	c := Commands{Pipeline: "p", Flags: []string{"-f", "teams/*", "--group", "it's $HOME", "--brokers", "", "--tls", "-t", "env=prod"}}
	for got, want := range map[string]string{
		c.Plan(): `aggrun plan -f 'teams/*' --group 'it'\''s $HOME' --brokers '' --tls -t env=prod`,
		c.ACLs(): `aggrun acls -f 'teams/*' --group 'it'\''s $HOME' -t env=prod --only p --format text`,
	} {
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
