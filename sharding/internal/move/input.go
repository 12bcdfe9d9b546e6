package move

import "github.com/troupe-go/troupe/internal/base/lifecycle"

// Input is what [Entity.Step] takes.
type Input interface{ isInput() }

// The inputs. Observed and Scanned come on the entity's turn.
type (
	// Started says that an [Unmarked] entity has started, and has got the messages that waited for it.
	Started struct{}
	// Observed describes the entity after a message, after a result of work, or because of [Inspect].
	Observed struct {
		lifecycle.Activity
		// AtMarker says that the entity has just taken the marker from its mailbox.
		AtMarker bool
		// OnlyTicks says that all messages behind that marker come from timers and watches.
		OnlyTicks bool
		// HasNextHost says that a host is known to collect the entity's messages.
		HasNextHost bool
	}
	// Scanned answers [Scan]. Portable says that all messages in the mailbox come from outside, and can go to another node.
	Scanned struct{ Portable bool }
	// Used says that a message for the entity has arrived.
	Used struct{}
	// Tick says that time has passed.
	Tick struct{}
	// Force makes the move forced: the host leaves or drains, or the entity would have to stop even without a move.
	Force struct{}
	// Abort says that the host has no time left.
	Abort struct{}
)

func (Started) isInput()  {}
func (Observed) isInput() {}
func (Scanned) isInput()  {}
func (Used) isInput()     {}
func (Tick) isInput()     {}
func (Force) isInput()    {}
func (Abort) isInput()    {}

// Effects is a set of effects. The host performs them in the order of their declaration.
type Effects uint8

// The effects.
const (
	// Announce asks the next host to forward the entity's messages.
	Announce Effects = 1 << iota
	// Serve passes the waiting messages that [Entity.Service] permits to the mailbox.
	Serve
	// Mark appends the marker to the mailbox.
	Mark
	// Scan asks for a [Scanned] on the same turn.
	Scan
	// ScanAll is a Scan for which the entity's messages to itself may be portable too.
	ScanAll
	// Inspect asks for an [Observed], ahead of the mailbox.
	Inspect
	// Stop stops the entity before its next message. Its state, its stash and its mailbox follow it.
	Stop
	// Cut stops the entity, and cancels its work. Its stash and its mailbox follow it.
	Cut
)

// Has reports whether the set contains an effect.
func (all Effects) Has(effect Effects) bool { return all&effect != 0 }
