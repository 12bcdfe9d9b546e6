package tickets

import "slices"

const (
	// SealAfter is how long a reader waits for a log without heartbeats.
	SealAfter = 5 * Second
	// pauseMax is the longest time between two looks after which a Watch still knows which logs are alive.
	pauseMax = 2 * Second
)

// Horizon is how far readers may read.
type Horizon struct {
	// Time is the time up to which the pages are final.
	Time Time
	// Top is the highest promise of any log, and Rows has the logs that are open.
	Top  Time
	Rows []Row
	// Unheard has the open logs without a heartbeat since the Watch has started or paused. Their processes may have ended long ago, so
	// a reader that doesn't poll must look again until the list is empty. Otherwise it would lack all events since then.
	Unheard []Log
}

// Strands reports whether no promise is going to cover a page, because its log has ended. The reader must then raise the top.
func (h Horizon) Strands(p Page) bool {
	return p.Time > h.Top && !slices.ContainsFunc(h.Rows, func(r Row) bool { return r.Log == p.Log })
}

// watchState is what a [Watch] is waiting for.
type watchState uint8

const (
	idle       watchState = iota
	changing              // the top is being raised, or a sealed row is being removed
	reading               // the register is being read
	confirming            // the register is being read again, because its top has risen
	sealing               // a silent log is being sealed
)

// Watch finds the horizon for the readers of one process, and seals the logs that have fallen silent. It handles one [Look] at a time.
// The zero Watch is ready for use.
type Watch struct {
	state   watchState
	top     Time // of the previous read
	reached Time // the highest horizon so far
	heard   map[Log]sighting
	seenAt  Time // when the register was last read; 0 after a pause
	silent  Row  // in the state sealing
}

// sighting is a log's latest beat, and when the Watch first saw that beat.
type sighting struct {
	beat, at Time
	unheard  bool // see Horizon
}

// Step handles an input at a time of the process's clock.
func (w *Watch) Step(now Time, in Input) Effect {
	switch in := in.(type) {
	case Look:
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
	// A read is no snapshot: it can have a top that is newer than a row which it lacks. So only an earlier read's top counts.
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

// findSilent notes the beats of the open logs, and returns a row whose beat hasn't changed for SealAfter.
func (w *Watch) findSilent(now Time, rows []Row) (silent Row, found bool) {
	heard := make(map[Log]sighting, len(rows))
	for _, r := range rows {
		s := w.heard[r.Log]
		if s.beat != r.Beat {
			s = sighting{beat: r.Beat, at: now}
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
