package management

import (
	"errors"
	"net/http"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/repair"
)

type journalHandler struct {
	sys      *actor.System
	reader   persistence.EventReader // Config.Journal; if nil, no events are shown
	erasures *erasureFinder
	reads    chan struct{} // semaphore that limits concurrent reads of event pages
}

func newJournalHandler(sys *actor.System, reader persistence.EventReader) journalHandler {
	return journalHandler{sys, reader, &erasureFinder{journal: reader}, make(chan struct{}, maxPartReads)}
}

// verify checks the journal's stored events against the types registered on this node, and responds
// with the problems found. It has no timeout: it reads until it has checked all events, the number
// of problems exceeds the request's limit, or the client disconnects.
func (h journalHandler) verify(w http.ResponseWriter, r *http.Request) {
	journal := h.journal(w, r)
	if journal == nil {
		return
	}
	store, ok := journal.(repair.Store)
	if !ok {
		writeError(w, r, http.StatusNotImplemented, "this node's journal can't be verified; "+
			"for that, the program has to give the management server a journal that implements repair.Store")
		return
	}
	limit, err := intParam(r.URL.Query(), "limit", pageSize, 1, maxPage)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	body := adminapi.JournalProblems{Problems: []adminapi.JournalProblem{}}
	types := repair.Types{Scope: h.sys.Scope()}
	for p, err := range repair.Verify(r.Context(), store, types, r.URL.Query().Get("prefix")) {
		if err != nil {
			writeError(w, r, http.StatusBadGateway, err.Error())
			return
		}
		body.More = len(body.Problems) == limit
		if body.More {
			break
		}
		body.Problems = append(body.Problems, adminapi.JournalProblem{
			ID: p.ID, Kind: string(p.Kind), Seq: p.Seq, Error: p.Err.Error(), Cure: p.Cure,
		})
	}
	writeJSON(w, http.StatusOK, body)
}

// maxEventsBytes is the size, in bytes of JSON, at which a page of events is full. A page can
// always hold at least one event.
const maxEventsBytes = 1 << 20

// becauseNoJournal ends each error of a node without Config.Journal. No key of a configuration file
// sets that field, but package troupe sets it on every node that has a store and a token.
const becauseNoJournal = "because it has no journal to read: ask a node that has a store. " +
	"If this node has one, the program has to give it to the management server"

// journal returns Config.Journal. If none is configured, it writes a 404 response and returns nil.
func (h journalHandler) journal(w http.ResponseWriter, r *http.Request) persistence.EventReader {
	if h.reader == nil {
		writeError(w, r, http.StatusNotFound, "this node shows no events, "+becauseNoJournal)
	}
	return h.reader
}

func (h journalHandler) listIDs(w http.ResponseWriter, r *http.Request) {
	journal := h.journal(w, r)
	if journal == nil {
		return
	}
	reader, ok := journal.(persistence.IDReader)
	if !ok {
		writeError(w, r, http.StatusNotImplemented, "this node's journal can't list its persistence ids; "+
			"for that, the program has to give the management server a journal that implements persistence.IDReader")
		return
	}
	q := r.URL.Query()
	limit, err := intParam(q, "limit", pageSize, 1, maxPage)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	ids, err := reader.IDs(r.Context(), q.Get("prefix"), q.Get("after"), limit+1)
	if err != nil {
		writeError(w, r, http.StatusBadGateway, err.Error())
		return
	}
	body := adminapi.PersistenceIDs{IDs: append([]string{}, ids[:min(limit, len(ids))]...)}
	if len(ids) > limit {
		body.Next = ids[limit-1]
	}
	writeJSON(w, http.StatusOK, body)
}

// listEvents responds with a page of the events of one persistence id. The page starts at the
// sequence number in the "from" parameter; by default it holds the latest events.
func (h journalHandler) listEvents(w http.ResponseWriter, r *http.Request) {
	journal := h.journal(w, r)
	if journal == nil {
		return
	}
	q, id := r.URL.Query(), pathRest(r)
	limit, errLimit := intParam(q, "limit", pageSize, 1, maxPage)
	from, errFrom := eventParam(q, "from")
	if err := errors.Join(errLimit, errFrom, persistence.CheckID(id)); err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	highest, err := journal.HighestSeq(r.Context(), id)
	switch {
	case err != nil:
		writeError(w, r, http.StatusBadGateway, err.Error())
		return
	case highest == 0:
		writeError(w, r, http.StatusNotFound, "the journal has no events of ["+id+"]")
		return
	case from == 0:
		from = highest - min(highest, uint64(limit)) + 1
	}
	empty := adminapi.StoredEvents{ID: id, Highest: highest, Events: []adminapi.StoredEvent{}}
	body, err := isolated(r.Context(), h.sys, h.reads, func() (adminapi.StoredEvents, error) {
		page := empty
		erased, err := h.erasures.erasedTo(r.Context(), id, from, highest)
		if err == nil {
			h.readEvents(r, &page, journal, max(from, erased+1), limit)
		}
		return page, err
	})
	if err != nil {
		body = empty
		body.Error = err.Error()
	}
	writeJSON(w, http.StatusOK, body)
}

// readEvents appends up to limit events to body, starting at sequence number from. On a read error
// it sets body.Error and keeps the events read so far, because they may explain the damage.
func (h journalHandler) readEvents(r *http.Request, body *adminapi.StoredEvents, journal persistence.EventReader, from uint64, limit int) {
	size := 0
	for e, err := range journal.Replay(r.Context(), body.ID, from, body.Highest) {
		if err != nil {
			body.Error = err.Error()
			return
		}
		if len(body.Events) == limit || size >= maxEventsBytes {
			body.Next = e.Seq
			return
		}
		stored := h.storedEventOf(body.ID, e)
		size += len(stored.Event)
		body.Events = append(body.Events, stored)
	}
}

// headOf returns the metadata of e for a response, without the payload.
func headOf(e persistence.Event) adminapi.StoredEvent {
	b := adminapi.StoredEvent{Seq: e.Seq, Name: e.Name, Tags: e.Tags, Bytes: len(e.Payload)}
	if !e.Time.IsZero() {
		at := e.Time.UTC()
		b.Time = &at
	}
	return b
}

// contentOf decodes the stored event e of the persistence id, and returns its redacted content; see
// [reading.Redactor.Event]. ok is false on error, and for bookkeeping records that have no content
// to show.
func contentOf(sys *actor.System, id string, e persistence.Event) (content any, ok bool, _ error) {
	kind, err := reading.RedactorOf(sys, id)
	if err != nil {
		return nil, false, err
	}
	return kind.Event(sys.Scope(), e)
}

func (h journalHandler) storedEventOf(id string, e persistence.Event) adminapi.StoredEvent {
	b, sys := headOf(e), h.sys
	content, hasContent, err := contentOf(sys, id, e)
	if message, ok := outbox.Describe(sys.Scope(), e.Tags, e.Payload); ok && e.Name == journals.HandledName {
		content, hasContent = message, true
	}
	if hasContent { // false for bookkeeping records, such as the id of a handled command
		b.Event, err = encodeState(content)
	}
	if err != nil {
		b.EventError = err.Error()
	}
	return b
}
