package flow

// Pulse detects the failure of one peer node on behalf of all dormant streams with that node: those
// that have nothing outstanding, and send no frames themselves. It measures silence from the first
// unanswered ping, so that an outage shorter than [SilenceTicks] ends no stream.
type Pulse struct {
	// asked is the number of pings since the node last replied. It is negative during the pause
	// that follows a reply.
	asked int
}

// Join is called when a stream becomes idle, and starts to rely on p to detect a failure of the
// peer node. It resets the count of unanswered pings, because that stream has recently received a
// frame from the node.
func (p *Pulse) Join() { p.asked = min(p.asked, 0) }

// Heard records that the peer node has replied to a ping.
func (p *Pulse) Heard() { p.asked = 1 - idleTicks }

// Tick advances the failure detector by one tick. ask reports whether to ping the peer node now.
// silent reports that the node hasn't answered for too long; the caller must then pass [Silence] to
// the idle streams that rely on this detector.
func (p *Pulse) Tick() (ask, silent bool) {
	p.asked++
	return p.asked > 0, p.asked > SilenceTicks
}
