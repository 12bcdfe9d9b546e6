package tickets

import "slices"

const (
	// BeatEvery is the interval of an active writer's heartbeats, which tell readers how far they
	// may read. Readers lag behind by up to this time.
	BeatEvery = 100 * Millisecond
	// withdrawAfter is how long a writer stays registered without appends. It then deregisters and
	// stops its heartbeats.
	withdrawAfter = 10 * Second
	// pageShare controls the batching of announcements. The next page is written when the waiting
	// requests number at least 1/pageShare of the appends in progress, or else at the next tick. A
	// busy writer therefore writes fewer, larger pages.
	pageShare = 3
)

// logState is the state of a [Writer]. The order matters: in the states from open on, the writer is
// registered and sends heartbeats.
type logState uint8

const (
	unregistered logState = iota // not registered, so readers don't wait for this writer
	joining                      // adding its row to the table of active writers
	aligning                     // reading the high-water mark, to advance its clock past it
	open                         // registered, and ready to write the next page
	writing                      // a page is being written
	checking                     // page stored; checking that readers still wait for this writer
)

// Writer is the state machine that announces one process's appends to readers before the events are
// written. It stores the announcements (tickets) in batches (pages), assigns the events' offsets,
// and publishes heartbeats that tell readers how far they may read.
type Writer struct {
	// Clock generates this process's journal timestamps.
	Clock Clock

	log   Log
	state logState
	// joined is the heartbeat time at which the writer last registered. If readers gave up on it at
	// an earlier heartbeat, that concerns a previous registration and is ignored.
	joined Time
	usedAt Time // local time of the last finished append or registration

	// waiting holds the appends that have yet to be announced to readers, in the next [Page].
	waiting []Request
	// page is the batch of append announcements that is currently being stored or checked.
	page Page
	// announced holds the appends whose announcements are being stored as one batch (Writer.page),
	// in the order of that batch.
	announced []Request
	// held maps each unfinished append to the time at which it was announced to readers. The
	// writer's heartbeats keep readers from advancing to those times.
	held map[Key]Time

	beating Time // timestamp of the heartbeat being written; 0 if none
	// published is the latest time up to which a stored heartbeat has told readers that they
	// needn't wait for this writer; see [Row.Promise].
	published Time
	// finished is the latest announcement time among the finished appends. A heartbeat must let
	// readers advance to this time before they can see all those appends.
	finished Time
	// flushing identifies the [Flush] requests that wait for the heartbeat in progress to make
	// finished appends visible to readers.
	flushing []Key
	// unflushed identifies the [Flush] requests that wait for the next heartbeat to make finished
	// appends visible to readers.
	unflushed []Key

	effects []Effect
}

// NewWriter returns the Writer for the process with the number log. It registers itself only when
// the first append is requested.
func NewWriter(log Log) *Writer { return &Writer{log: log, held: map[Key]Time{}} }

// Step processes a request or the result of an operation, and returns the operations to execute and
// the answers to deliver. now is the reading of the local clock.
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
		w.deregister(now)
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

// advance starts the operations that waiting requests need: registering the writer, storing the
// next batch of append announcements, or sending a heartbeat for a [Flush].
func (w *Writer) advance(now Time, isTick bool) {
	switch {
	case len(w.waiting) == 0:
	case w.state == unregistered:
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

// row returns the writer's next heartbeat. Its Promise, the time up to which readers may read,
// stays below the times of unfinished appends. Otherwise readers would find the events of those
// appends absent, and cancel the appends.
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
	case w.state == open && len(w.held) == 0 && now-w.usedAt >= withdrawAfter:
		w.deregister(now)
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

// deregister removes the writer from the table of active writers, so that readers stop waiting for it.
func (w *Writer) deregister(now Time) {
	if w.state != unregistered {
		w.state = unregistered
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
		// Readers that haven't seen this writer's row may have read up to the top, so all its pages
		// must be later.
		w.Clock.Observe(now, result.Top)
		w.state, w.usedAt = open, now
	}
}

func (w *Writer) abandonJoin(now Time, err error) {
	w.refuse(w.waiting, err)
	w.waiting = nil
	w.deregister(now)
}

func (w *Writer) refuse(requests []Request, err error) {
	for _, r := range requests {
		delete(w.held, r.Key)
		w.emit(Refuse{r.Key, err})
	}
}

func (w *Writer) writePage(now Time) {
	w.page = Page{Time: w.Clock.Next(now), Log: w.log}
	bytesLeft := PageBytesMax - 16
	for _, r := range w.waiting[:min(len(w.waiting), maxPageTickets)] {
		bytesLeft -= r.Ticket.sizeMax()
		if bytesLeft < 0 {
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
	case result.Err != nil: // the page may still appear, but no append uses it
		w.refuse(w.announced, result.Err)
		w.state = open
	default:
		// Read the seal only after the page is stored. If there is no seal then, any reader that
		// gives up on this writer later will find the page.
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

// rejoin abandons the current batch of append announcements, because readers have given up on this
// writer and may have read past that batch. Appends that are still waiting are announced again
// after the writer has re-registered.
func (w *Writer) rejoin(now Time) {
	var again []Request
	for _, r := range w.announced {
		if _, waits := w.held[r.Key]; waits {
			delete(w.held, r.Key)
			again = append(again, r)
		}
	}
	w.waiting = append(again, w.waiting...)
	w.deregister(now)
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
