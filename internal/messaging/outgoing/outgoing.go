package outgoing

import (
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
)

const (
	// EnvelopeMax is the codec.MaxSize of the messages in which components wrap a program's message.
	EnvelopeMax = 64 << 20
	// headerBytes is the space that is reserved for the envelope's own fields, and for the paths and
	// the type name that remoting adds.
	headerBytes = 1 << 10
	// initialCapacity is enough for most messages, which then cost one allocation.
	initialCapacity = 96
)

// Encoder encodes the messages that leave one actor system. It is safe for concurrent use.
type Encoder struct {
	sys *actor.System
	// remotingMax is the size of the largest message that remoting sends, or 0 before it starts.
	remotingMax atomic.Int64
}

// Of returns the encoder of sys.
func Of(sys *actor.System) (*Encoder, error) {
	return actor.Extension(sys, func(sys *actor.System) (*Encoder, error) { return &Encoder{sys: sys}, nil })
}

// SetRemotingMax records the size in bytes of the largest message that the remoting of sys sends.
func SetRemotingMax(sys *actor.System, size int) {
	if e, err := Of(sys); err == nil { // creating an Encoder can't fail
		e.remotingMax.Store(int64(size))
	}
}

// SizeMax returns how many bytes of encoded messages fit into one envelope.
func (e *Encoder) SizeMax() int {
	if size := e.remotingMax.Load(); size > 0 {
		return int(min(size, EnvelopeMax)) - headerBytes
	}
	return EnvelopeMax - headerBytes
}

// Encode returns msg in the format of codec.Registry.Append. reserved is the number of bytes that
// the caller adds to the envelope, beyond a few numbers. If msg exceeds the limit of its type or of
// remoting, the error wraps codec.ErrTooLarge, and names the size and the limit.
func (e *Encoder) Encode(msg any, reserved int) ([]byte, error) {
	return e.EncodeInto(make([]byte, 0, initialCapacity), msg, reserved)
}

// EncodeInto is like [Encoder.Encode], but uses the capacity of buffer if that is sufficient.
func (e *Encoder) EncodeInto(buffer []byte, msg any, reserved int) ([]byte, error) {
	body, err := e.sys.Registry().Append(e.sys.Scope(), buffer[:0], msg)
	if limit := e.SizeMax() - reserved; err == nil && len(body) > limit {
		err = fmt.Errorf("encode %T: %w: %d bytes, at most %d (send less, or raise remote.Config.LargeMax on all nodes, up to %d MiB)",
			msg, codec.ErrTooLarge, len(body), limit, EnvelopeMax>>20)
	}
	if err != nil {
		return nil, fmt.Errorf("the message can't be sent to another node: %w", err)
	}
	return body, nil
}
