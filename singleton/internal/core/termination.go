package core

// Termination holds the facts about an instance that has stopped on this node.
type Termination struct {
	Failed       bool // an error has stopped the instance
	Forced       bool // the manager has stopped the instance because it may no longer run here
	LeaseLost    bool // the singleton needs a lease, which this node no longer holds
	HasUnhandled bool // the instance has left messages unhandled
	// HasState is set if there is a state for the next instance; see [Core.PassesState].
	HasState bool
}

// Outcome tells the manager how to continue after the instance has stopped.
type Outcome uint8

const (
	// OutcomeRestart means that no hand-over to another host is under way. The manager buffers the
	// unhandled messages for the next instance, wherever that starts, and calls [Core.StoppedBy].
	OutcomeRestart Outcome = iota
	// OutcomePostpone means that the instance has ended early in a hand-over, so more messages may
	// have arrived for it, or may still arrive. The manager buffers the unhandled messages ahead of
	// those, and transfers all of them at the next [StopInstance].
	OutcomePostpone
	// OutcomeFinish means that nothing is left to hand over. The manager calls [Core.Stopped].
	OutcomeFinish
	// OutcomeTransfer means that the manager begins a [Transfer] to the next host.
	OutcomeTransfer
)

// PassesState reports whether the next host may have the stopped instance's state. The state must
// be complete and current: the instance neither failed nor was forced to stop, still had its lease, and no
// other instance can run before the successor's.
func (c *Core) PassesState(t Termination) bool {
	_, direct, ok := c.Successor()
	return ok && direct && !t.Failed && !t.Forced && !t.LeaseLost
}

// Terminated decides what follows the end of the instance on this node.
func (c *Core) Terminated(t Termination) Outcome {
	switch _, _, handsOver := c.Successor(); {
	case !handsOver:
		return OutcomeRestart
	case !t.Forced && c.Accepting(): // StopInstance follows when all proxies have paused
		return OutcomePostpone
	case !t.Forced && t.Failed: // the proxies have paused, so there is nothing to wait for
		c.emit(StopInstance{})
		return OutcomePostpone
	case !t.HasState && !t.HasUnhandled:
		return OutcomeFinish
	}
	return OutcomeTransfer
}
