package singleton

// withFallbacks moves the value of the deprecated field into its replacement, unless that is set.
func (c Config[M]) withFallbacks() Config[M] {
	if c.NewWithEpoch == nil {
		c.NewWithEpoch = c.NewFenced
	}
	c.NewFenced = nil
	return c
}
