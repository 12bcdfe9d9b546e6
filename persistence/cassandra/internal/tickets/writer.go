package tickets

import "slices"

const (
	// BeatEvery is how often an open log publishes its promise. Readers lag behind by up to that time.
	BeatEvery = 100 * Millisecond
	// restAfter is how long a log without appends stays open.
	restAfter = 10 * Second
	// A page waits, until the next tick at most, for one ticket for each pageShare appends that are under way. So a busy log writes few pages.
	pageShare = 3
)

// logState is what a [Writer] is doing with its log.
type logState uint8

const (
	resting  logState = iota // readers don't wait for the log
	joining                  // the log's row is being published
	aligning                 // the register's top is being read
	open                     // the next page may be written
	writing                  // a page is being written
	checking                 // the page is stored, and the seal is being read
)

// Writer is one process's log. It grants tickets, and tells readers how far they may read.
type Writer struct {
	// Clock is the process's view of the journal's time.
	Clock Clock

	log    Log
	state  logState
	joined Time // the beat with which the log last joined; a seal from that beat on counts
	usedAt Time // when a caller last finished, by the process's clock

	waiting   []Request    // for the next page
	page      Page         // in the states writing and checking
	announced []Request    // in page, in the order of its tickets
	held      map[Key]Time // tickets that are announced or granted, and not finished

	beating   Time  // the beat of the heartbeat under way, or 0
	published Time  // the highest promise that was acknowledged
	finished  Time  // the latest ticket that has finished
	flushing  []Key // wait for the heartbeat under way
	unflushed []Key // wait for the next heartbeat

	effects []Effect
}

// NewWriter returns a resting log.
func NewWriter(log Log) *Writer { return &Writer{log: log, held: map[Key]Time{}} }

// Step handles an input at a time of the process's clock.
func (w *Writer) Step(now Time, in Input) []Effect {
	w.effects = nil
	switch in := in.(type) {
	case Request:
		w.waiting = append(w.waiting, in)
	case Finish:
		w.finish(now, in.Key)
	case Flush:
		w.unflushed = append(w.unflushed, in.Key)
	case Tick:
		w.tick(now)
	case Leave:
		w.rest(now)
	case Published:
		w.onPublished(now, in)
	case TopRead:
		w.onTop(now, in)
	case PageWritten:
		w.onPage(in)
	case SealRead:
		w.onSeal(now, in)
	}
	_, isTick := in.(Tick)
	w.advance(now, isTick)
	return w.effects
}

func (w *Writer) emit(e Effect) { w.effects = append(w.effects, e) }

// advance begins what the callers are waiting for.
func (w *Writer) advance(now Time, isTick bool) {
	switch {
	case len(w.waiting) == 0:
	case w.state == resting:
		row := w.row(now)
		w.state, w.joined = joining, row.Beat
		w.emit(Publish{row})
	case w.state == open && (isTick || pageShare*len(w.waiting) >= len(w.held)):
		w.writePage(now)
	}
	switch {
	case len(w.unflushed) == 0:
	case w.state < open || w.published >= w.finished:
		w.answerFlushes(w.unflushed)
		w.unflushed = nil
	default:
		w.beat(now)
	}
}

// row returns the log's next row. The promise stays below unfinished appends, so that readers don't void them.
func (w *Writer) row(now Time) Row {
	beat := w.Clock.Next(now)
	promise := beat
	for _, t := range w.held { //det:ok a minimum
		promise = min(promise, t-1)
	}
	return Row{Log: w.log, Beat: beat, Promise: promise}
}

func (w *Writer) tick(now Time) {
	switch {
	case w.state == open && len(w.held) == 0 && now-w.usedAt >= restAfter:
		w.rest(now)
	case w.state >= open:
		w.beat(now)
	}
}

func (w *Writer) beat(now Time) {
	if w.beating != 0 {
		return
	}
	row := w.row(now)
	w.beating, w.flushing, w.unflushed = row.Beat, w.unflushed, nil
	w.emit(Publish{row})
}

func (w *Writer) rest(now Time) {
	if w.state != resting {
		w.state = resting
		w.emit(Withdraw{w.row(now)})
	}
}

func (w *Writer) onPublished(now Time, result Published) {
	if result.Err == nil {
		w.published = max(w.published, result.Row.Promise)
	}
	switch {
	case result.Row.Beat == w.beating:
		w.answerFlushes(w.flushing)
		w.beating, w.flushing = 0, nil
	case w.state != joining:
	case result.Err != nil:
		w.abandonJoin(now, result.Err)
	default:
		w.state = aligning
		w.emit(ReadTop{})
	}
}

func (w *Writer) answerFlushes(keys []Key) {
	for _, key := range keys {
		w.emit(Flushed{key})
	}
}

func (w *Writer) onTop(now Time, result TopRead) {
	switch {
	case w.state != aligning:
	case result.Err != nil:
		w.abandonJoin(now, result.Err)
	default:
		w.Clock.Observe(now, result.Top)
		w.state, w.usedAt = open, now
	}
}

func (w *Writer) abandonJoin(now Time, err error) {
	w.refuse(w.waiting, err)
	w.waiting = nil
	w.rest(now)
}

func (w *Writer) refuse(requests []Request, err error) {
	for _, r := range requests {
		delete(w.held, r.Key)
		w.emit(Refuse{r.Key, err})
	}
}

func (w *Writer) writePage(now Time) {
	w.page = Page{Time: w.Clock.Next(now), Log: w.log}
	room := PageBytesMax - 16
	for _, r := range w.waiting[:min(len(w.waiting), maxPageTickets)] {
		room -= r.Ticket.sizeMax()
		if room < 0 {
			break
		}
		w.page.add(r.Ticket)
		w.held[r.Key] = w.page.Time
	}
	count := len(w.page.Tickets)
	w.announced, w.waiting = w.waiting[:count:count], w.waiting[count:]
	w.state = writing
	w.emit(WritePage{w.page})
}

func (w *Writer) onPage(result PageWritten) {
	switch {
	case w.state != writing:
	case result.Err != nil: // the page may still appear, but announces nothing that happens
		w.refuse(w.announced, result.Err)
		w.state = open
	default:
		w.state = checking
		w.emit(ReadSeal{w.log})
	}
}

func (w *Writer) onSeal(now Time, result SealRead) {
	if w.state != checking {
		return
	}
	w.state = open
	switch {
	case result.Err != nil:
		w.refuse(w.announced, result.Err)
	case result.Seal >= w.joined:
		w.rejoin(now)
	default:
		for i, r := range w.announced {
			w.emit(Grant{r.Key, w.page.Tickets[i].At})
		}
	}
}

// rejoin abandons a page that readers may have passed. The callers that still wait get tickets in a later page.
func (w *Writer) rejoin(now Time) {
	var again []Request
	for _, r := range w.announced {
		if _, waits := w.held[r.Key]; waits {
			delete(w.held, r.Key)
			again = append(again, r)
		}
	}
	w.waiting = append(again, w.waiting...)
	w.rest(now)
}

func (w *Writer) finish(now Time, key Key) {
	t, held := w.held[key]
	if !held {
		w.waiting = slices.DeleteFunc(w.waiting, func(r Request) bool { return r.Key == key })
		return
	}
	delete(w.held, key)
	w.finished, w.usedAt = max(w.finished, t), now
}
