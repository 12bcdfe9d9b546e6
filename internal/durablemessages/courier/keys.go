package courier

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/courier/internal/core"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/persistence"
)

// When an entity refuses a durable message, it stores a "returned message" for the sender in its
// own history, in encrypted form; see outbox.Key. The courier decrypts that message when it reads
// it, and deletes the key once the message is decided or parked. It deletes keys before it saves
// its progress, so a crash can't leave a key behind. A later courier that finds a key deleted knows
// that it can skip the message.

// usedKey identifies a key with which a message was decrypted.
type usedKey struct {
	refuser outbox.Address
	seq     uint64
	message outbox.Offset
}

// decrypt decrypts the encrypted messages in place. pending omits the messages whose keys are
// already deleted, because those have been dealt with; used lists the keys that were used. A
// message with a damaged key stays encrypted, so that it blocks only its own receiver, and an
// operator can reject it.
func (s store) decrypt(ctx context.Context, messages []*outbox.Posted) (pending []*outbox.Posted, used []usedKey, err error) {
	var encrypted []int
	for i, m := range messages {
		if _, ok := m.Encrypted(); ok {
			encrypted = append(encrypted, i)
		}
	}
	if encrypted == nil {
		return messages, nil, nil
	}
	pending, used = slices.Clone(messages), make([]usedKey, len(encrypted))
	err = s.concurrently(ctx, len(encrypted), func(ctx context.Context, i int) error {
		m := pending[encrypted[i]]
		content, _ := m.Encrypted()
		key, deleted, err := s.readKey(ctx, m.From, content.KeySeq)
		if deleted {
			pending[encrypted[i]] = nil
		}
		if key == nil {
			return err
		}
		if plain, err := key.Decrypt(content); err == nil {
			m.Message, used[i] = plain, usedKey{m.From, key.Seq, m.Offset}
		}
		return nil
	})
	if err != nil {
		return nil, nil, fmt.Errorf("read the keys of returned messages: %w", err)
	}
	pending = slices.DeleteFunc(pending, func(m *outbox.Posted) bool { return m == nil })
	return pending, slices.DeleteFunc(used, func(k usedKey) bool { return k.seq == 0 }), nil
}

// readKey reads the encryption key that the entity refuser has stored under the number seq. The key
// is nil if it is deleted or damaged, and deleted distinguishes the two cases.
func (s store) readKey(ctx context.Context, refuser outbox.Address, seq uint64) (_ *outbox.Key, deleted bool, _ error) {
	id := outbox.KeysID(refuser)
	for e, err := range s.records(ctx, id, seq, seq) {
		return keyIn(e), false, err
	}
	highest, err := s.cfg.Journal.HighestSeq(ctx, id)
	return nil, err == nil && highest >= seq, err
}

// keyIn returns the key in a record, or nil if the record is damaged.
func keyIn(e record) *outbox.Key {
	key, err := outbox.DecodeKey(e.Seq, e.Payload)
	if e.damage != nil || err != nil {
		return nil
	}
	return key
}

// maxUsedKeys limits the encryption keys that await deletion. At this number, the courier stops
// reading new messages.
const maxUsedKeys = 65_536

// usedKeys holds the encryption keys that a courier has used and has yet to delete from the
// journal. It is safe for concurrent use.
type usedKeys struct {
	mu   sync.Mutex
	keys map[usedKey]bool
	// retained maps an entity to the sequence number of its last key whose deletion was postponed.
	// Keys can only be deleted from the oldest on, so a key must wait while an earlier one is still
	// needed.
	retained map[outbox.Address]uint64
}

func (u *usedKeys) add(keys []usedKey) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.keys == nil {
		u.keys, u.retained = map[usedKey]bool{}, map[outbox.Address]uint64{}
	}
	for _, k := range keys {
		u.keys[k] = true
	}
}

func (u *usedKeys) isFull() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.keys) >= maxUsedKeys
}

// due returns the keys that are no longer needed once all messages up to the offset done are
// decided or parked, grouped by the entity that stored them.
func (u *usedKeys) due(done outbox.Offset) map[outbox.Address][]usedKey {
	u.mu.Lock()
	defer u.mu.Unlock()
	due := map[outbox.Address][]usedKey{}
	for k := range u.keys { //det:ok each list is used as a set
		if !k.message.After(done) {
			due[k.refuser] = append(due[k.refuser], k)
		}
	}
	for refuser, seq := range u.retained { //det:ok likewise
		due[refuser] = append(due[refuser], usedKey{refuser: refuser, seq: seq})
	}
	return due
}

// forget stops tracking keys, which all belong to one entity, after that entity's keys up to the
// sequence number deletedTo were deleted. The deletion of any later keys is retried at the next
// save.
func (u *usedKeys) forget(keys []usedKey, deletedTo uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.retained, keys[0].refuser)
	for _, k := range keys {
		delete(u.keys, k)
		if k.seq > deletedTo {
			u.retained[k.refuser] = max(u.retained[k.refuser], k.seq)
		}
	}
}

// deleteAndSave deletes the encryption keys of the messages up to save.Done, and then stores the
// progress in l. In the opposite order, a crash could leave keys behind for ever.
func (u *usedKeys) deleteAndSave(ctx context.Context, l *ledger, save core.Save) error {
	due := u.due(save.Done)
	refusers := slices.SortedFunc(maps.Keys(due), compareAddresses)
	err := l.concurrently(ctx, len(refusers), func(ctx context.Context, i int) error {
		keys := due[refusers[i]]
		to, err := l.lastDeletable(ctx, keys)
		if err == nil && to > 0 {
			// The entity appends keys without an epoch, so the courier must not fence this id.
			err = l.cfg.Journal.DeleteTo(ctx, outbox.KeysID(refusers[i]), actor.Epoch{}, to)
		}
		if err == nil {
			u.forget(keys, to)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("delete the keys of returned messages: %w", err)
	}
	return l.save(ctx, save)
}

// lastDeletable returns the sequence number up to which one entity's encryption keys may be
// deleted. keys lists the entity's keys that are known to be unneeded.
//
// Deleting a key also deletes all earlier keys. Normally those are unneeded too, but the journal may
// hold a message that was parked without being decrypted, as couriers of release 0.6 did.
func (l *ledger) lastDeletable(ctx context.Context, keys []usedKey) (last uint64, _ error) {
	for _, k := range keys {
		last = max(last, k.seq)
	}
	if len(l.inherited) == 0 {
		return last, nil
	}
	for e, err := range l.store.records(ctx, outbox.KeysID(keys[0].refuser), 1, last) {
		if err != nil {
			return 0, err
		}
		if key := keyIn(e); key != nil {
			if needed, err := l.hasParkedEncrypted(ctx, key.To); needed || err != nil {
				return key.Seq - 1, err
			}
		}
	}
	return last, nil
}

// hasParkedEncrypted reports whether an earlier courier has left an encrypted message parked for
// the receiver to. Each call resumes the scan where the previous call stopped, because the queue
// may be long.
func (l *ledger) hasParkedEncrypted(ctx context.Context, to outbox.Address) (bool, error) {
	checked := l.inherited[to]
	if checked == nil {
		return false, nil
	}
	for one, err := range l.queue(outbox.ParkedID(l.cfg.Senders, to)).Messages(ctx, checked.Load()+1, persistence.SeqMax) {
		if err != nil {
			return false, err
		}
		if _, encrypted := one.Message.Encrypted(); encrypted {
			return true, nil
		}
		checked.Store(one.Seq)
	}
	checked.Store(persistence.SeqMax)
	return false, nil
}
