package core

// phase is the state of one node in the protocol that decides where the singleton's instance runs.
// After each event, it is recomputed from what the node knows about the older hosts.
//
// A host can "yield", that is, give up the singleton without leaving the cluster. It then counts as
// younger than the host that replaces it. The main changes of phase and their causes are shown
// below; the table transitions in sim_test.go has the complete list.
//
//	start        → younger | becomingOldest | oldest   this node is Up
//	younger      → becomingOldest | oldest             no older host is Up any more
//	becomingOldest → oldest                            every older host has handed over, or has been gone for the removal margin
//	becomingOldest → younger                           an older host is Up after all
//	oldest       → wasOldest                           this node is leaving
//	oldest | wasOldest → handingOver                   the shutdown has reached the hand-over: proxies pause, the instance stops
//	oldest | wasOldest → handingOver                   this node is leaving and runs no instance, but proxies still send to it
//	start | younger | becomingOldest → handingOver     this node is leaving, and has accepted the previous host's messages
//	oldest       → reverted                            the instance must stop: an older host that never handed over is back, or this node yields
//	oldest       → younger | becomingOldest            this node yields while it runs no instance
//	reverted     → younger | becomingOldest            the instance has stopped
//	handingOver  → ended                               the instance has stopped, and the other hosts are told
//	start | younger | becomingOldest → ended           this node is leaving or declared dead
//	oldest | wasOldest | handingOver | reverted → stopping   this node is declared dead
//	stopping     → ended                               the instance has stopped
type phase uint8

const (
	phaseStart phase = iota
	phaseYounger
	phaseBecomingOldest
	phaseOldest
	phaseWasOldest
	phaseHandingOver
	phaseReverted
	phaseStopping
	phaseEnded
)

var phaseNames = map[phase]string{
	phaseStart: "start", phaseYounger: "younger", phaseBecomingOldest: "becoming oldest", phaseOldest: "oldest",
	phaseWasOldest: "was oldest", phaseHandingOver: "handing over", phaseReverted: "reverted",
	phaseStopping: "stopping", phaseEnded: "ended",
}

func (p phase) String() string { return phaseNames[p] }
