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
	"github.com/troupe-go/troupe/internal/durablemessages/courier/internal/core"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// minOutdated is the minimum number of outdated records at which the courier's ledger is
	// compacted.
	minOutdated = 64
	// maxRecords is the maximum number of receivers that a compaction of the ledger writes in one
	// append.
	maxRecords = 1000
)

// ledger is a courier's stored state: its progress, and the list of receivers that may have parked
// messages. A "listing" is a record that adds a receiver to that list or removes it. Records are
// idempotent, so a write in doubt is simply repeated. A ledger isn't safe for concurrent use.
type ledger struct {
	store
	id string
	// log identifies this outbox to the receiving entities. Each receiver stores under this name
	// the offset of the last message that it has accepted or refused.
	log     string
	retired *retirements

	progress outbox.Progress
	listed   map[outbox.Address]bool
	last     uint64 // sequence number of the ledger's last record
	records  int    // number of stored records that aren't deleted yet
	// inDoubt is set if the latest write may or may not have been stored. The next write must then
	// re-read the last sequence number.
	inDoubt bool

	// inherited holds the receivers for which an earlier courier may have parked messages. Each
	// value is the sequence number up to which the receiver's parked messages are known to be
	// unencrypted; see hasParkedEncrypted.
	inherited map[outbox.Address]*atomic.Uint64
}

func (s store) newLedger() *ledger {
	return &ledger{store: s, id: outbox.ProgressID(s.cfg.Senders), listed: map[outbox.Address]bool{}}
}

// openLedger fences earlier couriers, and loads the courier's stored progress.
func (s store) openLedger(ctx context.Context) (l *ledger, err error) {
	l = s.newLedger()
	start, err := l.findStart(ctx)
	if err != nil {
		return nil, fmt.Errorf("read %q: %w", outbox.StartID(s.cfg.Senders), err)
	}
	if err := l.read(ctx); err != nil {
		return nil, fmt.Errorf("read %q: %w", l.id, err)
	}
	if l.progress, err = l.progress.From(s.cfg.Senders, start); err != nil {
		return nil, fmt.Errorf("%w: %w", persistence.ErrInvalid, err)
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

// findStart returns the offset of the marker event that precedes all messages of the sending type.
// It stores the marker if no sender has done so yet.
//
// It also derives l.log, the name under which receivers store their offsets, from the marker's
// timestamp. A copied journal has a new marker, so offsets that receivers remember from the
// original aren't compared with the copy's offsets.
func (l *ledger) findStart(ctx context.Context) (outbox.Offset, error) {
	journal, id := l.cfg.Journal, outbox.StartID(l.cfg.Senders)
	highest, err := journal.HighestSeq(ctx, id)
	if err == nil && highest == 0 {
		err = journal.Append(ctx, id, actor.Epoch{}, []persistence.Event{{Seq: 1, Name: journals.HandledName, Time: l.sys.Clock().Now()}})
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

// replay loads the ledger's stored records, up to the sequence number last.
func (l *ledger) replay(ctx context.Context, last uint64) (err error) {
	open := func(e persistence.Event) (uint64, []byte) { return e.Seq, e.Payload }
	l.progress, err = outbox.ReadProgress(l.cfg.Journal.Replay(ctx, l.id, 1, last), open, func(record outbox.Record) {
		l.records++
		if listing, ok := record.(outbox.Listing); ok {
			l.apply(listing)
		}
	})
	return err
}

func (l *ledger) apply(listing outbox.Listing) {
	if listing.Listed {
		l.listed[listing.Receiver] = true
	} else {
		delete(l.listed, listing.Receiver)
		delete(l.inherited, listing.Receiver)
	}
}

// start returns the initial state of the protocol core, according to the stored progress.
func (l *ledger) start() core.Start {
	return core.Start{Done: l.progress.Done, Paused: l.progress.Paused, Listed: l.receivers()}
}

func (l *ledger) receivers() []outbox.Address {
	return slices.SortedFunc(maps.Keys(l.listed), compareAddresses)
}

func compareAddresses(a, b outbox.Address) int { return strings.Compare(a.String(), b.String()) }

// save stores the progress and the changes to the list of receivers with parked messages. It
// compacts the ledger once most of its records are outdated.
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

// compact writes the current list of receivers again, and then deletes the older records.
func (l *ledger) compact(ctx context.Context) error {
	outdated := l.last - 1 // keep the last record, which holds the progress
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

// write atomically stores the courier's current progress in the journal, together with listings,
// which are changes to the list of receivers that have parked messages.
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
	// A failed append may still have been stored, which would make l.last outdated.
	l.inDoubt = true
	if err := l.append(ctx, l.id, l.last, payloads); err != nil {
		return err
	}
	l.inDoubt, l.last, l.records = false, l.last+uint64(len(payloads)), l.records+len(payloads)
	return nil
}
