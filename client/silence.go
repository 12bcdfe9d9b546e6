package client

// pingsPerTimeout is the number of heartbeats within Config.Timeout.
const pingsPerTimeout = 4

// silence measures for how long a gateway has sent nothing.
type silence struct {
	progress uint64 // bytes received plus frames handled, as of the last step
	steps    int    // consecutive steps without progress
}

// step is called at each heartbeat with the connection's progress. It reports whether the gateway has
// been silent for Config.Timeout.
func (s *silence) step(progress uint64) (isTooLong bool) {
	if progress != s.progress {
		*s = silence{progress: progress}
		return false
	}
	s.steps++
	return s.steps >= pingsPerTimeout
}
