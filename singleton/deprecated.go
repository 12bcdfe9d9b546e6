package singleton

// withFallbacks returns c with the deprecated NewFenced moved to NewWithEpoch. If both are set,
// NewWithEpoch wins.
func (c Config[M]) withFallbacks() Config[M] {
	if c.NewWithEpoch == nil {
		c.NewWithEpoch = c.NewFenced
	}
	c.NewFenced = nil
	return c
}
