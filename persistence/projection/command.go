package projection

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// Command is a message to a projection: [Pause], [Resume], [Rewind], [Skip], [GetStatus],
// [WaitFor] or [CatchUp].
type Command interface{ isCommand() }

// Pause stops the projection from handling events until it receives a [Resume], even if it is moved
// or restarted in between. The projection replies after it has finished the current batch.
type Pause struct{ actor.Returns[Status] }

// Resume continues a projection after a [Pause], and makes a projection that has stopped at a
// failing event try again; see [Config.StopAfter]. A projection that has stopped because its filter
// has changed continues from its stored offset with the new filter.
type Resume struct{ actor.Returns[Status] }

// Rewind makes the projection continue after an offset; with the zero Offset it handles all
// events again. The target's contents are the caller's responsibility: before you rewind a
// table to the beginning, pause the projection and empty the table.
//
// Rewind also restarts a projection that has stopped because its progress doesn't fit its journal, its
// filter or its number of parts.
type Rewind struct {
	actor.Returns[Status]
	// After is the offset of the last event that is not repeated.
	After persistence.Offset
}

// Skip makes the projection skip the event at which it fails or has stopped, see [Status.Failing]. The
// event goes to [Config.OnSkip] and is published as [Skipped]. If no event is failing, the answer is an
// error that wraps persistence.ErrInvalid.
type Skip struct {
	actor.Returns[Status]
	// At is the event to skip; the command is refused if another event is failing. With the zero At, a
	// command that is sent twice may skip two events.
	At persistence.Position
}

// GetStatus asks a projection for its current [Status].
type GetStatus struct{ actor.Returns[Status] }

// WaitFor asks the projection to reply once it has handled the event At. To read its own writes, a
// program waits for the last event that its command stored; see persistence.ReplyAt. The context of
// the ask limits the wait.
//
// If the filter doesn't select the event, the projection replies once it has handled the selected
// events before it. If the event was deleted, as earlier versions of a durable state are, the
// projection replies once it has handled all events committed so far, which include any that
// replaced the deleted one.
type WaitFor struct {
	actor.Returns[Status]
	// At is the persistence id and sequence number of the event to wait for.
	At persistence.Position
}

// CatchUp is answered when the projection has handled all events that were committed before the
// command arrived: for instance, when a rebuilt table is ready to replace the old one. The context
// of the ask limits the wait.
type CatchUp struct{ actor.Returns[Status] }

// Status describes a projection's progress, its lag and any current failure.
type Status struct {
	Progress
	// Handled and Skipped are the numbers of stored events that the projection has handled and
	// skipped since it started on its current node.
	Handled, Skipped uint64
	// Behind is the age of the oldest event that the projection hasn't handled, whatever the
	// reason, or 0 if it has handled all events. While the journal or the progress can't be read,
	// that age is unknown, and Behind is the time since they were last readable.
	Behind time.Duration
	// Stopped reports whether the projection is waiting for an operator. That happens if it has
	// given up at an event (see [Config.StopAfter]), if its stored progress doesn't match its
	// journal, filter or number of parts, or if its name is in use. Trouble explains what to do.
	Stopped bool
	// Trouble describes the problem that currently keeps the projection from handling events. It is
	// empty if there is none.
	Trouble string
	// Failing is the event that can't be handled; zero if there is none.
	Failing persistence.Position
	// Temporary reports that the event named by Failing is probably valid and should not be
	// skipped: either the handler's error is an outage, or this release of the program doesn't know
	// the event's type.
	Temporary bool
	// Missed counts the times that the projection found events of a persistence id deleted before
	// it had read them, since it started on its current node. It is a lower bound, and the log
	// names one affected id. Replaced versions of durable states don't count. If the filter has a
	// tag, every id whose deleted events had any tag counts.
	Missed uint64
}

// Internal messages that wake the projection's actor, or report on its background tasks.
type (
	// checkJournal wakes the projection when the journal may have new events, or when a backoff has
	// elapsed.
	checkJournal struct{}
	// pollJournal is the periodic tick on which the projection checks for events that it wasn't
	// notified of.
	pollJournal struct{}
	// tooLong is the timer message that arrives when a task has exceeded Config.HandleTimeout.
	tooLong   struct{ task *task }
	taskEnded struct{ task *task }
	// locateAgain makes the projection retry looking up the offset that a WaitFor or CatchUp
	// request waits for.
	locateAgain struct{ search *search }
)

// MarkPollEcho keeps troupetest from counting this message as activity of an idle node.
func (checkJournal) MarkPollEcho() {}

// MarkIdlePoll lets troupetest postpone this message while the node is idle.
func (pollJournal) MarkIdlePoll() {}

func (Pause) isCommand()        {}
func (Resume) isCommand()       {}
func (Rewind) isCommand()       {}
func (GetStatus) isCommand()    {}
func (WaitFor) isCommand()      {}
func (Skip) isCommand()         {}
func (CatchUp) isCommand()      {}
func (locateAgain) isCommand()  {}
func (checkJournal) isCommand() {}
func (pollJournal) isCommand()  {}
func (tooLong) isCommand()      {}
func (taskEnded) isCommand()    {}

// EndsWithInstance keeps a singleton from passing the internal messages on to its next instance.
func (locateAgain) EndsWithInstance()  {}
func (checkJournal) EndsWithInstance() {}
func (pollJournal) EndsWithInstance()  {}
func (tooLong) EndsWithInstance()      {}
func (taskEnded) EndsWithInstance()    {}

// Skipped is published in the actor's system (actor.Subscribe) when a projection skips an
// event; see [Config.SkipAfter], [Skip] and [AtMostOnce].
type Skipped struct {
	// Name is the name of the projection.
	Name string
	// Event is the skipped event. Its Value is nil if it couldn't be decoded.
	Event Event
	// Err is the error that prevented the event from being handled.
	Err error
}

// Register registers the commands and their answers, so that other nodes can send commands
// to projections.
func Register(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[Pause](reg, "troupe.projection.Pause.v1"),
		codec.Register[Resume](reg, "troupe.projection.Resume.v1"),
		codec.Register[Rewind](reg, "troupe.projection.Rewind.v1"),
		codec.Register[GetStatus](reg, "troupe.projection.GetStatus.v1"),
		codec.Register[WaitFor](reg, "troupe.projection.WaitFor.v1"),
		codec.Register[Skip](reg, "troupe.projection.Skip.v1"),
		codec.Register[CatchUp](reg, "troupe.projection.CatchUp.v1"),
		codec.Register[Status](reg, "troupe.projection.Status.v1"),
	)
}
