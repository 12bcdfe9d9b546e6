package component

import "github.com/troupe-go/troupe/actor"

// nodeFailure is the registry entry that holds the error with which a component has stopped its node.
type nodeFailure struct{ err error }

// FailNode logs err and begins a graceful stop of sys, for a component that can't continue. Only
// the first call for a system has an effect.
func FailNode(sys *actor.System, err error) {
	if NodeFailure(sys) != nil {
		return
	}
	_ = Put(sys, "failure", nodeFailure{err}) // the node must stop even if the cause can't be kept
	sys.Log().Error().Err(err).Msg("the node stops")
	sys.BeginStop(err.Error())
}

// NodeFailure returns the error that was passed to [FailNode], or nil. Code that runs a node
// returns it, so that the process doesn't exit as if it had been asked to stop.
func NodeFailure(sys *actor.System) error {
	if all := All[nodeFailure](sys); len(all) > 0 {
		return all[0].err
	}
	return nil
}
