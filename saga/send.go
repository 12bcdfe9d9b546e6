package saga

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/persistence"
)

// Send sends a signal to a saga, and returns when the signal is stored. The value takes at most
// 64 KiB as JSON. A signal may arrive before the step that waits for it. Outside loops, a saga uses
// each signal once: a repetition returns nil, even after the end, and its value is ignored.
//
// In a loop, each successful call counts once, even if its value equals an earlier one, so a caller
// that retries must use [SendWithKey]. Each visit of the wait consumes one signal, in the order of
// arrival. Signals that are left when the loop ends are ignored, and later calls return nil,
// because they may be repetitions.
//
// Up to 16 values can be queued for a loop. If the queue is full, Send waits until ctx ends, or for
// about 30 s. It then returns an error that matches actor.ErrOverloaded, and can be retried.
//
// The error is [ErrNotFound] if the saga hasn't begun, and [ErrStatus] if it will never wait for
// the signal. A step with [Step].Choose may lead to any wait, so a saga that is at such a step, or
// may reach one, accepts the signal.
func Send[S, T any](ctx context.Context, to *Sagas[S], id string, signal Signal[T], value T) error {
	return to.sendSignal(ctx, id, string(signal), &value, "")
}

// SendWithKey is [Send] for a caller that may repeat the call. In a loop, all calls with the same
// saga, signal and key count once: the first value is used, and the other calls return nil, even
// after the saga's end. A new key after the end of the loop returns [ErrStatus].
//
// Derive the key from what the signal reports, such as the id of a payment. The saga keeps a digest
// of the key until the saga is deleted, so a key may have any length. With an empty key, and for a
// wait that no path leads back to, SendWithKey behaves like Send.
func SendWithKey[S, T any](ctx context.Context, to *Sagas[S], id string, signal Signal[T], value T, key string) error {
	return to.sendSignal(ctx, id, string(signal), &value, key)
}

func (t *Type) sendSignal(ctx context.Context, id, signal string, value any, key string) error {
	stored, err := encode(value, maxSignal)
	if err == nil && !slices.Contains(t.release.signals, signal) {
		err = fmt.Errorf("%w: no step waits for this signal; add one with Await", persistence.ErrInvalid)
	}
	if err == nil {
		// The token is needed even if this release has no loop, because a saga keeps the steps with
		// which it began.
		r := request{Op: opSignal, Text: signal, JSON: stored, Token: t.tokenFor(signal, key), Distinct: key != ""}
		if route := t.release.route; route != nil && route.mayRepeat(signal) {
			r.JSON = padded(stored, r.Token)
		}
		_, err = t.ask(ctx, id, r)
	}
	return t.wrap(fmt.Sprintf("send %q to", signal), id, err)
}

// tokenFor returns the token by which a saga recognises a repeated request. Tokens are stored, so
// the token of a key must never change.
func (t *Type) tokenFor(signal, key string) string {
	if key == "" {
		return fmt.Sprintf("%x-%x", t.cluster.Self().UID, t.sends.Add(1))
	}
	digest := sha256.Sum256([]byte(signal + "/" + key))
	return fmt.Sprintf("key-%x", digest[:16])
}
