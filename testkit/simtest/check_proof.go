package simtest

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/lifeline"
)

// proofs checks that proof of death is never wrong, in every [Clustered] process that uses it:
//
//	LL-1  no lifeline reports the exit of a process that is still running
type proofs struct {
	w   *World
	err error
}

func (p *proofs) Name() string       { return "LL" }
func (p *proofs) Check(*World) error { return p.err }

// checkProofs subscribes the world's proof-of-death checker to the lifeline events of p. The first
// call creates the checker.
func (w *World) checkProofs(p *process) error {
	if w.proofs == nil {
		w.proofs = &proofs{w: w}
		w.Watch(w.proofs)
	}
	return actor.Subscribe[lifeline.Ended](p.sys, p.sys.NewRef("/simtest/proofs", w.proofs))
}

// Deliver receives a lifeline.Ended event, and records a violation if the process that it reports
// as dead is still running.
func (p *proofs) Deliver(event any, _ actor.PID) error {
	ended, _ := event.(lifeline.Ended)
	p.w.Sometimes("a lifeline proved the end of a process", 1)
	if alive := p.w.processOf(membership.Node{Addr: ended.Addr, UID: ended.UID}); alive != nil && p.err == nil {
		p.err = violation([]string{ended.Addr}, "LL-1: a lifeline reports the end of process %d of %v, which is alive", alive.number, alive.node)
	}
	return nil
}
