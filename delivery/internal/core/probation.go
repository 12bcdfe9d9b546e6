package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/base/doubling"
)

// A worker that fails at every message is always idle, so it would receive most messages, and get each
// of them postponed. The producer can't recognise that worker, because each restart joins as a new
// consumer. It sees only that new consumers keep failing at new messages while an older one survives.
// Each new consumer then waits before it receives messages, until one of them has confirmed a message.
const (
	// probationAfter is the number of such failures in a row from which new consumers wait.
	probationAfter = 4
	// The wait doubles from probationMin to probationMax. Both are short, because a run of bad messages
	// looks the same.
	probationMin = time.Millisecond
	probationMax = time.Second
)

// Probation asks the caller of a [Producer] to call [Producer.EndProbation] with Peer after Delay.
type Probation[P comparable] struct {
	Peer  P
	Delay time.Duration
}

// beginProbation makes the new stream s wait, if other consumers are more likely to succeed.
func (p *Producer[P]) beginProbation(s *stream[P]) {
	s.servingSince = p.fruitless
	survives := func(o *stream[P]) bool { return o.state == serving && p.fruitless-o.servingSince >= probationAfter }
	// Each failure at a new message causes one probation. If the retries of bad messages caused some too,
	// a few dozen of them would take up all attempts.
	isDue := p.cfg.WorkPulling && p.fruitlessRun >= probationAfter && p.fruitless > p.lastProbation
	if isDue && slices.ContainsFunc(p.flows[0].streams, survives) {
		p.lastProbation = p.fruitless
		s.state = onProbation
		delay := doubling.Pause(probationMin, probationMax, p.fruitlessRun-probationAfter)
		p.out.Probations = append(p.out.Probations, Probation[P]{s.peer, delay})
	}
}

// EndProbation lets the consumer peer receive messages.
func (p *Producer[P]) EndProbation(peer P) {
	if s := p.find(peer); s != nil && s.state == onProbation {
		s.state, s.servingSince = serving, p.fruitless
		p.assign(p.flows[0])
	}
}

// endProbationsIfAlone ends all probations if no other consumer is left, and so none is more likely to
// succeed.
func (p *Producer[P]) endProbationsIfAlone(f *flow[P]) {
	if slices.ContainsFunc(f.streams, func(s *stream[P]) bool { return s.state == serving }) {
		return
	}
	for _, s := range f.streams {
		p.EndProbation(s.peer)
	}
}
