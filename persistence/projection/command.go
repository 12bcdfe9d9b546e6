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

// Pause stops the projection from handling events until it gets a [Resume], even if it is
// moved or restarted in between. The answer comes when the current batch is done.
type Pause struct{ actor.Returns[Status] }

// Resume ends a [Pause], and makes a projection that has stopped try again; see
// [Config.StopAfter]. A projection that has stopped because its filter has changed continues from its
// stored offset with the new filter.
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

// GetStatus asks how the projection is doing.
type GetStatus struct{ actor.Returns[Status] }

// WaitFor is answered when the projection has handled an event. A program that has changed
// something and wants to read its own write waits for the last event of its command, see
// persistence.ReplyAt. The context of the ask limits the wait.
//
// If the filter doesn't select the event, the answer comes when the selected events before it are handled.
// For an event that was deleted, such as an earlier durable state, it waits for the next one of that id.
type WaitFor struct {
	actor.Returns[Status]
	// At is the position of the event.
	At persistence.Position
}

// CatchUp is answered when the projection has handled all events that were committed before the command
// arrived: for instance, when a rebuilt table is ready to replace the old one. The context of the ask limits
// the wait.
type CatchUp struct{ actor.Returns[Status] }

// Status says how a projection is doing.
type Status struct {
	Progress
	// Handled and Skipped count stored events since the projection started on its node.
	Handled, Skipped uint64
	// Behind is how old the oldest event is that the projection hasn't handled, whatever the reason;
	// 0 if it has handled all. While the journal or the progress can't be read, nobody knows, and
	// Behind is the time since they last could.
	Behind time.Duration
	// Stopped says that the projection waits for an operator: it has given up at an event (see
	// [Config.StopAfter]), its progress doesn't fit, or its name is in use. Trouble says what to do.
	Stopped bool
	// Trouble says why the last events couldn't be handled; empty if they could.
	Trouble string
	// Failing is the event that can't be handled; zero if there is none.
	Failing persistence.Position
	// Temporary says that Failing is probably a good event, which should not be skipped: the handler's error is an
	// outage, or the event has a type that this release doesn't know.
	Temporary bool
	// Missed counts how often, since it started on its node, the projection has found that events of a
	// persistence id were deleted before it had read them. It is a lower bound. The log names an id.
	// Replaced durable states don't count. With a tag in the filter, every id counts whose deleted events had any
	// tag.
	Missed uint64
}

// Internal messages.
type (
	// checkJournal says that there may be new events, or that a pause after a failure is over.
	checkJournal struct{}
	// pollJournal says that it is time to look for events without a notification.
	pollJournal struct{}
	// tooLong says that a task has exceeded its time limit.
	tooLong   struct{ task *task }
	taskEnded struct{ task *task }
	// locateAgain repeats the search for the offset that somebody waits for.
	locateAgain struct{ search *search }
)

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
	// Err is the reason.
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
