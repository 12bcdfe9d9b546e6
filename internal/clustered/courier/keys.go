package courier

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/courier/internal/core"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence"
)

// Returned messages are encrypted in the history of the entity that has refused them; see outbox.Key.
// The courier decrypts a message when it reads it, and deletes the key once the message is decided or
// parked. It does so before it saves its progress, so a crash can't leave a key behind. A successor
// that finds a key deleted therefore knows that the message needs no delivery.

// usedKey identifies a key with which a message was decrypted.
type usedKey struct {
	refuser outbox.Address
	seq     uint64
	message outbox.Offset
}

// decrypt decrypts messages in place, and returns them without those whose keys are deleted. A
// message with a damaged key stays encrypted, so it blocks only its receiver, and can be rejected.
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

// readKey returns a key, or nil if it is deleted or damaged.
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

// maxUsedKeys is the number of undeleted keys at which the courier stops reading.
const maxUsedKeys = 65_536

// usedKeys holds the keys that a courier has yet to delete. It is safe for concurrent use.
type usedKeys struct {
	mu   sync.Mutex
	keys map[usedKey]bool
	// retained has the last unneeded key of each entity for which an earlier key is still needed.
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

// due returns the keys of the messages up to an offset, by the entity that has stored them.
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

// forget removes keys of one entity. Those after deletedTo are tried again at the next save.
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

// deleteAndSave deletes the keys of the messages that a save passes, and then carries out the save.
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

// lastDeletable returns how far the keys of one entity may be deleted, given some unneeded ones.
//
// Deleting a key also deletes all earlier keys. Normally those are unneeded too, but during a
// rollback, a courier of release 0.6 may have parked a message without decrypting it.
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

// hasParkedEncrypted reports whether a predecessor has left an encrypted message parked for a
// receiver. Each call continues where the previous one has ended, because the queue may be long.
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
