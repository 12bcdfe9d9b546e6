package simtest

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/lifeline"
)

// proofs checks every [Clustered] process that uses proof of death:
//
//	LL-1  no lifeline reports the end of a process that is alive
type proofs struct {
	w   *World
	err error
}

func (p *proofs) Name() string       { return "LL" }
func (p *proofs) Check(*World) error { return p.err }

// checkProofs checks the lifelines of a process.
func (w *World) checkProofs(p *process) error {
	if w.proofs == nil {
		w.proofs = &proofs{w: w}
		w.Watch(w.proofs)
	}
	return actor.Subscribe[lifeline.Ended](p.sys, p.sys.NewRef("/simtest/proofs", w.proofs))
}

// Deliver takes the proofs of all processes.
func (p *proofs) Deliver(event any, _ actor.PID) error {
	ended, _ := event.(lifeline.Ended)
	p.w.Sometimes("a lifeline proved the end of a process", 1)
	if alive := p.w.processOf(membership.Node{Addr: ended.Addr, UID: ended.UID}); alive != nil && p.err == nil {
		p.err = violation([]string{ended.Addr}, "LL-1: a lifeline reports the end of process %d of %v, which is alive", alive.number, alive.node)
	}
	return nil
}
