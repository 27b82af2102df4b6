package advice

// Explain returns the command that prints the rows of the window at a time in RFC 3339.
func (c Commands) Explain(at string, flags ...string) string {
	return shellLine("explain", c.Flags, []string{"--only", c.Pipeline, "--at", at}, flags)
}
