package simtest

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
)

// topic is the kind of an entry of the chronicle.
type topic uint8

const (
	topicFault    topic = iota // the world harms a node, a link, the database or a service
	topicRepair                // a fault ends, or a process starts
	topicNote                  // [World.Note]
	topicRequest               // an attempt of a client
	topicCall                  // a call to an outside service
	topicStored                // an event in the journal, or another write to the database
	topicMove                  // an entity starts on a node
	topicRead                  // a projection reads an event
	topicLog                   // a warning or an error in the log of a node
	topicMessage               // a message of user code
	topicProtocol              // a message of Troupe
)

// The lanes of a diagram that are neither nodes nor services.
const (
	laneClients  = "clients"
	laneDatabase = "database"
)

// entry is something that a report can show. Its methods do nothing for nil, which stands
// for an entry that isn't recorded.
type entry struct {
	topic      topic
	at, until  time.Duration // until is when an answer arrived; 0: none did
	done       time.Duration // when a request was answered, or a writer learned the result; 0: never
	lane, peer string        // where it happened or began, and the other side; "": the whole world, none
	id         string        // the entity, if it is known
	text       string
	outcome    string
	alarm      string        // what went wrong
	remark     string        // what is worth knowing, but also happens in a healthy run
	lost       bool          // the request or the write had no effect
	leap       bool          // the wall clocks leap; see World.FastForward
	rehandled  bool          // a projection has handled an event again, which can corrupt its table for any subject
	repeats    int           // identical requests that a story has folded into this one
	repeated   time.Duration // when the last of them was sent
	down       []string      // the lanes that were dead, paused or unavailable
	cut        bool          // some link was cut
	then       *then         // what waits for the write; nil: nothing
}

// warn adds something that went wrong.
func (e *entry) warn(text string) {
	switch {
	case e == nil:
	case e.alarm == "":
		e.alarm = text
	default:
		e.alarm += "; " + text
	}
}

// note adds a remark.
func (e *entry) note(text string) {
	if e != nil {
		e.remark += " (" + text + ")"
	}
}

// abandon records that the caller no longer waits, because ctx has ended. Only a timeout is a failure: passivations, moves
// and orderly stops cancel calls too.
func (e *entry) abandon(ctx context.Context, text string) {
	if cause := context.Cause(ctx); errors.Is(cause, context.Canceled) || errors.Is(cause, actor.ErrStopped) {
		e.note(text)
		return
	}
	e.warn(text)
}

// outlive records that the process p has ended before a call of its own. An orderly stop doesn't wait for cancelled calls.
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

// applied records what the database has made of a write.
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

// maxChronicle is the number of entries that a world keeps.
const maxChronicle = 100_000

// chronicle records what happens in a world, in the terms of its user. Faults and notes are
// always recorded. The rest costs time, so a seed that has failed runs again for the details.
type chronicle struct {
	detailed bool
	about    []string // the subject of the failure in the first run, if a checker named one
	entries  []*entry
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

// impaired returns the lanes that are out of order, and whether a link is cut.
func (w *World) impaired() (down []string, cut bool) {
	for _, n := range w.nodes {
		if !n.Alive() || n.Paused() {
			down = append(down, n.name)
		}
		cut = cut || slices.ContainsFunc(n.links, func(l *link) bool { return l.cuts > 0 })
	}
	for _, s := range w.services {
		if s.outages > 0 {
			down = append(down, s.name)
		}
	}
	if w.disk.down {
		down = append(down, laneDatabase)
	}
	return down, cut
}
