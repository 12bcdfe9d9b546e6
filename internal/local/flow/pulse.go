package flow

// Pulse is the failure detector that all dormant streams with one peer node share, since they send
// no frames themselves. It measures silence from the first unanswered ping, so that an outage
// shorter than [SilenceTicks] ends no stream.
type Pulse struct {
	// asked is the number of pings since the node last replied. It is negative during the pause
	// that follows a reply.
	asked int
}

// Join is called when a stream becomes dormant. It resets the count of unanswered pings, because
// that stream has recently received a frame from the node.
func (p *Pulse) Join() { p.asked = min(p.asked, 0) }

// Heard records that the peer node has replied to a ping.
func (p *Pulse) Heard() { p.asked = 1 - idleTicks }

// Tick advances the detector by one tick. ask reports whether to ping the node now. silent reports
// that the node has been silent for too long, so that the dormant streams must be given the input
// [Silence].
func (p *Pulse) Tick() (ask, silent bool) {
	p.asked++
	return p.asked > 0, p.asked > SilenceTicks
}
