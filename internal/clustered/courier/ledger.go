package courier

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/courier/internal/core"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// minOutdated is how many records of a ledger must be outdated before they are deleted.
	minOutdated = 64
	// maxRecords limits the listings in one append.
	maxRecords = 1000
)

// ledger is the stored progress of a courier, with the list of the receivers that may have parked messages. Replaying a record twice
// does no harm, so a write in doubt is simply repeated. A ledger isn't safe for concurrent use.
type ledger struct {
	store
	id      string
	log     string // under which receivers store their positions
	retired *retirements

	progress outbox.Progress
	listed   map[outbox.Address]bool
	last     uint64 // the number of the last record
	records  int    // that aren't deleted
	inDoubt  bool   // last may be outdated

	// inherited has the receivers that have been listed since before this courier started. The value
	// is the parked event up to which no message is encrypted; see hasParkedEncrypted.
	inherited map[outbox.Address]*atomic.Uint64
}

func (s store) newLedger() *ledger {
	return &ledger{store: s, id: outbox.ProgressID(s.cfg.Senders), listed: map[outbox.Address]bool{}}
}

// openLedger shuts out earlier couriers, and reads the ledger.
func (s store) openLedger(ctx context.Context) (l *ledger, err error) {
	l = s.newLedger()
	start, err := l.findStart(ctx)
	if err != nil {
		return nil, fmt.Errorf("read %q: %w", outbox.StartID(s.cfg.Senders), err)
	}
	l.progress = outbox.Progress{Start: start, Done: start}
	if err := l.read(ctx); err != nil {
		return nil, fmt.Errorf("read %q: %w", l.id, err)
	}
	if l.progress.Start != start {
		return nil, fmt.Errorf("%w: %q has the progress in another journal: copy a journal with package repair, which omits the ids of couriers",
			persistence.ErrInvalid, l.id)
	}
	if l.retired, err = s.readRetirements(ctx); err != nil {
		return nil, err
	}
	l.inherited = map[outbox.Address]*atomic.Uint64{}
	for _, to := range l.receivers() {
		l.inherited[to] = new(atomic.Uint64)
	}
	return l, nil
}

// findStart returns the offset of the event that precedes all messages, and stores that event if no sender has done so. The event also
// names the log, so that the positions in a copy of the journal don't apply to its new offsets.
func (l *ledger) findStart(ctx context.Context) (outbox.Offset, error) {
	journal, id := l.cfg.Journal, outbox.StartID(l.cfg.Senders)
	highest, err := journal.HighestSeq(ctx, id)
	if err == nil && highest == 0 {
		err = journal.Append(ctx, id, actor.Epoch{}, []persistence.Event{{Seq: 1, Name: persistence.HandledName, Time: l.sys.Clock().Now()}})
	}
	if err != nil && !errors.Is(err, persistence.ErrConflict) {
		return outbox.Offset{}, err
	}
	for e, err := range journal.Replay(ctx, id, 1, 1) {
		if err != nil {
			return outbox.Offset{}, err
		}
		sum := sha256.Sum256(wire.AppendVarint([]byte(id), e.Time.UnixNano()))
		l.log = string(sum[:8])
	}
	at, err := l.cfg.Reader.OffsetOf(ctx, id, 1)
	if err == nil && (at.IsZero() || l.log == "") {
		err = fmt.Errorf("%w: the first event is missing", persistence.ErrCorrupt)
	}
	return outbox.Offset(at), err
}

func (l *ledger) read(ctx context.Context) (err error) {
	if l.last, err = l.cfg.Journal.Claim(ctx, l.id, l.epoch); err != nil {
		return err
	}
	return l.replay(ctx, l.last)
}

// replay applies the stored records up to an event.
func (l *ledger) replay(ctx context.Context, last uint64) error {
	for e, err := range l.cfg.Journal.Replay(ctx, l.id, 1, last) {
		if err != nil {
			return err
		}
		record, err := outbox.DecodeRecord(e.Payload)
		if err != nil {
			return fmt.Errorf("event %d: %w", e.Seq, err)
		}
		l.apply(record)
		l.records++
	}
	return nil
}

func (l *ledger) apply(record outbox.Record) {
	switch r := record.(type) {
	case outbox.Progress:
		l.progress = r
	case outbox.Listing:
		if r.Listed {
			l.listed[r.Receiver] = true
		} else {
			delete(l.listed, r.Receiver)
			delete(l.inherited, r.Receiver)
		}
	}
}

// start returns where the core begins.
func (l *ledger) start() core.Start {
	return core.Start{Done: l.progress.Done, Paused: l.progress.Paused, Listed: l.receivers()}
}

func (l *ledger) receivers() []outbox.Address {
	return slices.SortedFunc(maps.Keys(l.listed), compareAddresses)
}

func compareAddresses(a, b outbox.Address) int { return strings.Compare(a.String(), b.String()) }

// save appends listings and the progress, and deletes the outdated records when they are the majority.
func (l *ledger) save(ctx context.Context, s core.Save) error {
	for _, listing := range s.Listings {
		l.apply(listing)
	}
	l.progress.Done, l.progress.Paused, l.progress.Listed = s.Done, s.Paused, uint64(len(l.listed))
	if err := l.write(ctx, s.Listings); err != nil {
		return err
	}
	if l.records < 2*len(l.listed)+minOutdated {
		return nil
	}
	return l.compact(ctx)
}

// compact repeats the current listings, and then deletes all earlier records.
func (l *ledger) compact(ctx context.Context) error {
	outdated := l.last - 1 // the progress stays
	var listings []outbox.Listing
	for _, to := range l.receivers() {
		listings = append(listings, outbox.Listing{Receiver: to, Listed: true})
	}
	for chunk := range slices.Chunk(listings, maxRecords) {
		if err := l.write(ctx, chunk); err != nil {
			return err
		}
	}
	if err := l.cfg.Journal.DeleteTo(ctx, l.id, l.epoch, outdated); err != nil {
		return fmt.Errorf("delete from %q: %w", l.id, err)
	}
	l.records = int(l.last - outdated)
	return nil
}

// write appends listings, followed by the progress.
func (l *ledger) write(ctx context.Context, listings []outbox.Listing) error {
	if l.inDoubt {
		last, err := l.cfg.Journal.Claim(ctx, l.id, l.epoch)
		if err != nil {
			return fmt.Errorf("claim %q: %w", l.id, err)
		}
		l.last = last
	}
	payloads := make([][]byte, 0, len(listings)+1)
	for _, listing := range listings {
		payloads = append(payloads, listing.Append(nil))
	}
	payloads = append(payloads, l.progress.Append(nil))
	l.inDoubt = true
	if err := l.append(ctx, l.id, l.last, payloads); err != nil {
		return err
	}
	l.inDoubt, l.last, l.records = false, l.last+uint64(len(payloads)), l.records+len(payloads)
	return nil
}
