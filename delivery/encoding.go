package delivery

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
)

// A message that may go to another node is encoded by its sender, before the producer accepts it.
// The sender thus gets the error if the message is too large or can't be encoded, and the producer's
// actor only copies the bytes. A message for a local consumer isn't encoded. If a remote consumer
// takes it over later, the actor encodes it, and Flush reports a failure.

// encodeIfNeeded replaces the message of item with its encoding if the producer is durable, or if
// the message may go to another node. The caller must not hold mu, because encoders are user code.
func (c *controller) encodeIfNeeded(item *core.Item) (err error) {
	switch {
	case c.queue != nil: // consumers receive exactly the bytes that are stored
		item.Msg, err = encodeForStore(c.sys, item.Msg, c.encoder.SizeMax())
	case c.entities != nil:
		item.Msg, err = c.encodeForEntity(item.Entity, item.Msg)
	case c.hasRemoteConsumer.Load():
		item.Msg, err = c.encodeForSending(item.Msg)
	}
	return err
}

// block holds the memory for the encodings of several small messages. An allocation for each of them
// would cost a fifth of the speed between nodes. No part is used twice, so a block is simply garbage once
// all its messages are confirmed.
type block struct {
	wrappers []core.Encoded
	bytes    []byte
}

const (
	smallMax      = 256 // size in bytes up to which an encoding is kept in a block
	blockMessages = 32
	blockBytes    = 8 * smallMax
)

func (c *controller) encodeForSending(msg any) (*core.Encoded, error) {
	b := c.producers.blocks.Get().(*block)
	defer c.producers.blocks.Put(b)
	if len(b.bytes) < smallMax {
		b.bytes = make([]byte, blockBytes)
	}
	body, err := c.encoder.EncodeInto(b.bytes[:0:smallMax], msg, 0)
	if err != nil {
		return nil, err
	}
	if cap(body) > smallMax { // a message that stays unconfirmed must not keep large ones in memory
		return &core.Encoded{Msg: msg, Body: body}, nil
	}
	if len(b.wrappers) == 0 {
		b.wrappers = make([]core.Encoded, blockMessages)
	}
	e := &b.wrappers[0]
	e.Msg, e.Body = msg, slices.Clip(body)
	b.wrappers, b.bytes = b.wrappers[1:], b.bytes[len(body):]
	return e, nil
}

// encodeForEntity encodes msg if the entity runs on another node, or may start there. Otherwise it
// returns msg.
func (c *controller) encodeForEntity(entity string, msg any) (any, error) {
	c.mu.Lock()
	joined, remote := c.core.Receivers(entity, isRemote)
	c.mu.Unlock()
	if joined && !remote || !joined && !c.entities.hasOtherHost() {
		return msg, nil
	}
	encoded, err := c.encodeForSending(msg)
	// Locating a shard is a diagnostic call that isn't meant for every message, so it comes last.
	if err != nil && c.entities.isHostedHere(entity) {
		return msg, nil
	}
	return encoded, err
}

func isRemote(consumer actor.PID) bool { return !consumer.IsLocal() }

// consumersChanged must be called when a consumer has joined or stopped. The caller must hold mu.
func (c *controller) consumersChanged() {
	_, remote := c.core.Receivers("", isRemote)
	c.hasRemoteConsumer.Store(remote)
}

// askToEncode reports whether the blocked sender w must encode its message before the producer can
// accept it, because a remote consumer has joined during the wait. If so, it wakes the sender, which
// calls encodeBlocked. The caller must hold mu.
func (c *controller) askToEncode(w *waiter) bool {
	if !c.mustEncode(w) {
		return false
	}
	w.mustEncode.Store(true)
	w.done.Open()
	return true
}

func (c *controller) mustEncode(w *waiter) bool {
	return c.hasRemoteConsumer.Load() && !w.item.IsEncoded()
}

var errEncoderExited = errors.New("the encoder of the message has ended its goroutine, by runtime.Goexit or testing.T.FailNow: return an error instead")

// encodeBlocked encodes the message of the blocked sender w. It returns a new waiter, which takes the
// place of w among the senders, or has ended with the error.
func (c *controller) encodeBlocked(w *waiter) *waiter {
	next := &waiter{item: w.item, msg: w.msg, outcome: w.outcome}
	err := errEncoderExited
	// Deferred, because w would block the senders behind it forever if the encoder called Goexit.
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		switch {
		case !w.isInLine():
			next.end(c.closed)
			return
		case err != nil:
			c.senders.remove(w)
			next.end(err)
		default:
			c.senders.replace(w, next)
		}
		c.wake()
	}()
	if next.item.Msg, err = c.encodeForSending(w.msg); err == nil {
		next.size = c.bytes.sizeOf(next.item.Msg)
	}
	return next
}

// explainSize adds a possible cause to err, the error of a wait for the confirmation of item. The
// producer knows only the limit of its own node, and remoting drops a message that exceeds the limit
// of the consumer's node each time that it is sent.
func explainSize(item *core.Item, err error) error {
	const defaultFrameMax = 256 << 10 // nodes rarely accept less
	size := len(item.Body())
	if size <= defaultFrameMax {
		return err
	}
	return fmt.Errorf("%w; the oldest has %d bytes, and blocks the others if that exceeds remote.Config.LargeMax on the consumer's node", err, size)
}

// dropped records the messages that were accepted for a local consumer, but couldn't be encoded for
// the remote consumer that took them over. It is guarded by controller.mu.
type dropped struct {
	count int
	err   error // describes all dropped messages; nil if there are none
	// reportedAt is the ID of the producer's last message at the time when Flush first returned err.
	// It is 0 if Flush hasn't returned err yet.
	reportedAt uint64
}

func (d *dropped) add(cause error) {
	d.count++
	d.err = fmt.Errorf("%d messages couldn't be encoded and became dead letters; the last one: %w", d.count, cause)
	d.reportedAt = 0
}

// flushError returns the error for a Flush, given the ID of the producer's last message. It repeats
// the error until the producer has accepted another message, so that a retried Flush doesn't succeed,
// but the Flush of a later batch does.
func (d *dropped) flushError(lastID uint64) error {
	if d.reportedAt == 0 {
		d.reportedAt = lastID
	}
	if d.reportedAt < lastID {
		return nil
	}
	return d.err
}
