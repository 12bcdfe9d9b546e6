package flow

// Pulse detects the silence of a node for all streams with that node that rest. The silence begins with the first
// unanswered question, so that a shorter outage ends no stream.
type Pulse struct {
	asked int // ticks with a question since the node was last heard; negative during the pause after an answer
}

// Join notes a side that begins to rest, and so has heard its peer recently.
func (p *Pulse) Join() { p.asked = min(p.asked, 0) }

// Heard notes an answer of the node.
func (p *Pulse) Heard() { p.asked = 1 - idleTicks }

// Tick reports whether to ask the node for an answer, and whether the resting sides get the input [Silence].
func (p *Pulse) Tick() (ask, silent bool) {
	p.asked++
	return p.asked > 0, p.asked > SilenceTicks
}
