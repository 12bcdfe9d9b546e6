package simtest

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
)

// topic classifies the entries of the timeline from which failure reports are built. The order of
// the values matters, because the reports select ranges of topics.
type topic uint8

const (
	topicFault    topic = iota // a fault of a node, a link, the database or a service
	topicRepair                // a fault ends, or a process starts
	topicNote                  // a note added with [World.Note]
	topicRequest               // one attempt of a client's request
	topicCall                  // a call to an outside service
	topicStored                // an event in the journal, or another write to the database
	topicMove                  // an entity starts on a node
	topicRead                  // a projection reads an event
	topicLog                   // a warning or an error in the log of a node
	topicMessage               // delivery of an application message
	topicProtocol              // delivery of one of Troupe's internal messages
)

// The names of the columns for the clients and the database in a failure diagram. The other columns
// are named after nodes and services.
const (
	columnClients  = "clients"
	columnDatabase = "database"
)

// entry is one step in the timeline of a run, such as a fault, a request or a write. The methods
// that annotate an entry accept a nil receiver, so callers needn't check whether recording is on.
type entry struct {
	topic     topic
	at, until time.Duration // start of the step, and arrival of its reply (0 if none)
	// done is the virtual time at which a request's handler replied, or a writer learned the result
	// of its write. It is 0 if that never happened.
	done time.Duration
	// column names the participant, such as a node, at which the step began; it is empty for steps
	// that affect the whole world. peer names the other side of a call or write, if any.
	column, peer string
	id           string // id of the entity involved, if known
	text         string
	outcome      string
	alarm        string // description of what went wrong in this step, if anything
	remark       string // annotation for the report that doesn't indicate an error
	lost         bool   // the request or the write had no effect
	leap         bool   // set if this step is a clock jump by World.FastForward
	// rehandled is set if a projection handled an event twice. Reports show this even for unrelated
	// entities, because it can corrupt any part of the projection's table.
	rehandled bool
	repeats   int           // number of later identical requests merged into this entry
	repeated  time.Duration // send time of the last request merged into this entry
	down      []string      // participants that were dead, paused or unavailable at this step
	cut       bool          // set if any network link was cut at the time of this step
	then      *then         // Effect.Then callback that waits for this write, or nil
}

// warn annotates the entry with a description of a problem, which the report highlights.
func (e *entry) warn(text string) {
	switch {
	case e == nil:
	case e.alarm == "":
		e.alarm = text
	default:
		e.alarm += "; " + text
	}
}

// note annotates the entry with a remark that the report doesn't highlight as a problem.
func (e *entry) note(text string) {
	if e != nil {
		e.remark += " (" + text + ")"
	}
}

// abandon annotates the entry with text when the caller stops waiting because ctx is done. A
// timeout is marked as a problem. A cancellation is only a remark, because passivation, shard moves
// and graceful stops routinely cancel calls.
func (e *entry) abandon(ctx context.Context, text string) {
	if cause := context.Cause(ctx); errors.Is(cause, context.Canceled) || errors.Is(cause, actor.ErrStopped) {
		e.note(text)
		return
	}
	e.warn(text)
}

// outlive annotates the entry of a call with text when the calling process p has died before the
// call completed. This is marked as a problem unless p was stopped gracefully, because a graceful
// stop doesn't wait for cancelled calls.
func (e *entry) outlive(p *process, text string) {
	if p.stopped && !p.crashed {
		e.note(text)
		return
	}
	e.warn(text)
}

// lose records that a request or a write had no effect.
func (e *entry) lose(why string) {
	if e != nil {
		e.lost = true
		e.warn(why)
	}
}

// applied records the result of the entry's database write. err is nil if the write was stored.
func (e *entry) applied(err error) {
	switch {
	case e == nil:
	case err == nil:
		if e.then != nil {
			e.then.stored = true
			e.then.tell()
		}
	case errors.Is(err, lease.ErrChanged): // nodes compete for leases
		e.lost = true
		e.note("another node came first")
	default:
		e.lose("NOT stored: " + errorText(err))
	}
}

func (e *entry) result(value any, err error) {
	switch {
	case e == nil:
	case err != nil:
		e.outcome = "error: " + errorText(err)
	default:
		e.outcome = describe(value)
	}
}

// maxChronicle is the maximum number of timeline entries that a world keeps. At the limit, protocol
// messages and the oldest entries are discarded.
const maxChronicle = 100_000

// chronicle is the readable timeline of a run, from which the failure report is built. Faults and
// notes are always recorded. Recording requests, writes and messages is slow, so it is done only
// when a failed seed is run again with detailed set.
type chronicle struct {
	detailed bool
	// about lists the ids or addresses that a checker blamed when the seed failed before. If there
	// are any, only protocol messages that mention one are recorded.
	about   []string
	entries []*entry
}

func (w *World) record(e entry) *entry {
	c := &w.chronicle
	if len(c.entries) == maxChronicle {
		c.entries = slices.DeleteFunc(c.entries, func(e *entry) bool { return e.topic == topicProtocol })
		c.entries = slices.Delete(c.entries, 0, max(0, len(c.entries)-maxChronicle/2))
	}
	e.at = w.Elapsed()
	if c.detailed {
		e.down, e.cut = w.impaired()
	}
	c.entries = append(c.entries, &e)
	return &e
}

// impaired returns the names of the nodes, services and database that are currently dead, paused or
// unavailable, and whether any link is cut.
func (w *World) impaired() (down []string, cut bool) {
	for _, n := range w.nodes {
		if !n.Alive() || n.Paused() {
			down = append(down, n.name)
		}
		cut = cut || slices.ContainsFunc(n.links, func(l *link) bool { return l.cuts > 0 })
	}
	for _, s := range w.services {
		if s.isDown() {
			down = append(down, s.name)
		}
	}
	if w.disk.isDown() {
		down = append(down, columnDatabase)
	}
	return down, cut
}
