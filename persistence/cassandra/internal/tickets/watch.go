package tickets

import "slices"

const (
	// SealAfter is how long a writer's heartbeats may be absent before a reader stops waiting for
	// that writer.
	SealAfter = 5 * Second
	// pauseMax is the longest gap between two [GetHorizon] requests over which a Watch trusts its
	// knowledge of which writers are alive. After a longer gap it needs a new heartbeat from each.
	pauseMax = 2 * Second
)

// Horizon describes how far readers may read without missing an append that is still in progress.
type Horizon struct {
	// Time is the journal time up to which readers may read. Every append at or before this time
	// that can still succeed already has its ticket stored.
	Time Time
	// Top is the high-water mark of the table of active writers: it is at least as late as every
	// [Row.Promise] published so far. Rows lists the currently registered writers.
	Top  Time
	Rows []Row
	// Unheard lists the registered writers from which the Watch has seen no new heartbeat since it
	// started or was last idle. Such a writer may have died long ago and still hold back the
	// horizon. A reader that reads only once must therefore repeat its [GetHorizon] until the list is
	// empty, or it would miss all events since that writer died.
	Unheard []Log
}

// IsOrphaned reports whether p, a batch of announced appends, is later than the high-water mark of
// all writers (h.Top) although its writer is no longer registered. No heartbeat of that writer will
// ever make p readable, so the reader must raise Top itself with [GetHorizon].
func (h Horizon) IsOrphaned(p Page) bool {
	return p.Time > h.Top && !slices.ContainsFunc(h.Rows, func(r Row) bool { return r.Log == p.Log })
}

// watchState identifies the database operation whose result a [Watch] is waiting for.
type watchState uint8

const (
	idle       watchState = iota
	changing              // waiting for the result of RaiseTop or Withdraw
	reading               // reading the table of active writers
	confirming            // rereading the writers after the high-water mark rose
	sealing               // recording that readers have given up on a silent writer
)

// Watch is the state machine that computes how far one process's readers may read (the [Horizon]).
// It also deregisters writers whose heartbeats have stopped, so that they don't block readers
// forever. It handles one [GetHorizon] at a time. The zero Watch is ready for use.
type Watch struct {
	state watchState
	// top is [Horizon.Top] as of the previous read of the table of active writers: an upper bound
	// on the times up to which any writer had allowed readers to read.
	top     Time
	reached Time // latest time up to which readers were allowed to read
	heard   map[Log]lastHeartbeat
	// seenAt is when the table of active writers was last read. It is reset to 0 if that was more
	// than pauseMax ago.
	seenAt Time
	silent Row // unresponsive writer that is being deregistered
}

// lastHeartbeat holds the timestamp of a writer's latest heartbeat, and the local time at which the
// Watch first saw it.
type lastHeartbeat struct {
	beat, at Time
	// unheard is set if the Watch has seen no new heartbeat from the writer since it started or was
	// last idle.
	unheard bool
}

// Step processes a [GetHorizon] or the result of an operation, and returns the next operation or the
// final [Seen]. now is the reading of the local clock.
func (w *Watch) Step(now Time, in Input) Effect {
	switch in := in.(type) {
	case GetHorizon:
		if now-w.seenAt > pauseMax {
			w.seenAt = 0
		}
		if in.Raise > 0 {
			return w.enter(changing, RaiseTop{in.Raise})
		}
	case Written:
		if in.Err != nil {
			return w.enter(idle, Seen{Err: in.Err})
		}
		// Remove the row only once the seal is stored. Otherwise a writer that was merely frozen
		// could use a page that readers have already passed.
		if w.state == sealing {
			return w.enter(changing, Withdraw{w.silent})
		}
	case RegisterRead:
		return w.onRegister(now, in)
	}
	return w.enter(reading, ReadRegister{})
}

func (w *Watch) enter(state watchState, e Effect) Effect {
	w.state = state
	return e
}

func (w *Watch) onRegister(now Time, read RegisterRead) Effect {
	if read.Err != nil {
		return w.enter(idle, Seen{Err: read.Err})
	}
	if read.Top < w.top { // the journal was restored
		w.top, w.reached = 0, 0
	}
	promised := read.Top
	for _, r := range read.Rows {
		promised = min(promised, r.Promise)
	}
	// A read isn't a snapshot: it can miss the row of a joining writer, yet return a top that was
	// written after that row. So only the top from an earlier read is safe to use.
	w.reached = max(w.reached, min(promised, w.top))
	w.top = read.Top
	if silent, ok := w.findSilent(now, read.Rows); ok {
		w.silent = silent
		return w.enter(sealing, WriteSeal{silent})
	}
	if w.reached < promised && w.state == reading {
		return w.enter(confirming, ReadRegister{})
	}
	h := Horizon{Time: w.reached, Top: read.Top, Rows: read.Rows}
	for _, r := range read.Rows {
		if w.heard[r.Log].unheard {
			h.Unheard = append(h.Unheard, r.Log)
		}
	}
	return w.enter(idle, Seen{Horizon: h})
}

// findSilent records the heartbeats in rows, and returns a writer whose heartbeat hasn't changed
// for SealAfter, if there is one.
func (w *Watch) findSilent(now Time, rows []Row) (silent Row, found bool) {
	heard := make(map[Log]lastHeartbeat, len(rows))
	for _, r := range rows {
		s := w.heard[r.Log]
		if s.beat != r.Beat {
			s = lastHeartbeat{beat: r.Beat, at: now}
		}
		s.unheard = s.unheard || w.seenAt == 0
		heard[r.Log] = s
		if now-s.at >= SealAfter {
			silent, found = r, true
		}
	}
	w.heard, w.seenAt = heard, now
	return silent, found
}
