package flow

// Pulse detects the silence of a node for all streams with that node that rest. Call Join before Tick.
type Pulse struct {
	ticks  int // since the node was last heard
	joined bool
}

// Join notes a side that begins to rest, and so has heard its peer recently.
func (p *Pulse) Join() {
	if !p.joined || p.ticks > restTicks {
		p.ticks, p.joined = restTicks, true
	}
}

// Heard notes an answer of the node.
func (p *Pulse) Heard() { p.ticks = 0 }

// Tick reports whether to ask the node for an answer, and whether the resting sides get the input [Silence].
func (p *Pulse) Tick() (ask, silent bool) {
	p.ticks++
	return p.ticks >= idleTicks, p.ticks >= SilenceTicks
}
