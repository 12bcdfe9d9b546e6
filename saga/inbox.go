package saga

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/errclass"
)

// inbox holds the signals of a branching saga, in which each visit of a wait consumes one signal.
// It is a pure value.
type inbox struct {
	unread   []letter          // signals that no visit has consumed, oldest first
	latest   map[string][]byte // the last value of each signal
	receipts *receipt          // the tokens of all stored signals, newest first
}

type letter struct {
	signal string
	value  []byte
}

// receipt is an element of an immutable list, which the copies of an inbox share. No token is ever
// dropped, because any number of signals can arrive between a request and its repetition. The list
// is bounded all the same: each signal is either unread or was consumed by one of MaxVisits visits.
type receipt struct {
	token    string
	previous *receipt
}

const (
	// maxUnread is how many values of one signal can wait for their visits. Consecutive equal values
	// share their memory, and count as one. This matters for a wait that only looks like a loop
	// because a Choose follows it: a caller's repetitions must not fill its inbox.
	maxUnread = 16
	// maxUnreadCopies limits the unread values of one signal, including the equal ones.
	maxUnreadCopies = 256
)

func (b inbox) with(l letter, token string) inbox {
	l.value = unpadded(l.value)
	if previous := b.latest[l.signal]; bytes.Equal(previous, l.value) {
		l.value = previous
	}
	latest := make(map[string][]byte, len(b.latest)+1)
	maps.Copy(latest, b.latest)
	latest[l.signal] = l.value
	b.latest, b.unread = latest, append(slices.Clip(b.unread), l)
	if token != "" {
		b.receipts = &receipt{token, b.receipts}
	}
	return b
}

// hasReceived reports whether a signal with the token is stored.
func (b inbox) hasReceived(token string) bool {
	for r := b.receipts; r != nil; r = r.previous {
		if r.token == token {
			return true
		}
	}
	return false
}

// fits reports whether the inbox stays within its limits if l is added.
func (b inbox) fits(l letter) bool {
	values := append(b.values(l.signal), l.value)
	return len(values) <= maxUnreadCopies && len(slices.CompactFunc(values, bytes.Equal)) <= maxUnread
}

// without removes the oldest unread value of a signal, if there is one.
func (b inbox) without(signal string) inbox {
	if i := slices.IndexFunc(b.unread, func(l letter) bool { return l.signal == signal }); i >= 0 {
		b.unread = slices.Delete(slices.Clone(b.unread), i, i+1)
	}
	return b
}

// values returns the unread values of a signal, oldest first.
func (b inbox) values(signal string) (values [][]byte) {
	for _, l := range b.unread {
		if l.signal == signal {
			values = append(values, l.value)
		}
	}
	return values
}

// repeatsValue reports whether a signal has the value of the previous one, while no visit is waiting
// for a new one. This identifies a repetition outside loops, and in requests without a token.
func (p progress) repeatsValue(l letter) bool {
	latest, known := p.path.inbox.latest[l.signal]
	wanted := p.step().Name == l.signal && !p.signalled()
	return known && bytes.Equal(latest, unpadded(l.value)) && !wanted
}

// receive returns the events with which a branching saga accepts a signal: none for a repetition.
// For token and distinct, see [request].
func (p progress) receive(l letter, token string, distinct bool) ([]event, error) {
	q := p.path
	l.value = unpadded(l.value)
	_, known := q.inbox.latest[l.signal]
	at, inLoop := indexOf(q.Steps, l.signal), q.mayRepeat(l.signal)
	switch {
	case q.inbox.hasReceived(token), (!inLoop || token == "") && p.repeatsValue(l):
		return nil, nil
	case at < 0 || q.Steps[at].Kind != kindSignal:
		return nil, errNoSuchWait
	case !p.abortable() || !q.mayReach(at):
		if known && (!inLoop || !distinct) { // the caller may be repeating a call that has counted
			return nil, nil
		}
		return nil, fmt.Errorf("%w: the saga is %s, and won't wait for this signal any more", ErrStatus, p.status())
	case q.inbox.fits(l):
		return []event{{Kind: pathSignalled, Step: l.signal, Signal: l.value, Token: token}}, nil
	case inLoop:
		return nil, errInboxFull
	}
	return nil, fmt.Errorf("%w: the saga waits for this signal only once, and has %d earlier values of it", ErrStatus, maxUnread)
}

// inboxFullSuffix ends the text of a refusal by a full inbox. It must not change: a host of release
// 0.6 refuses with ErrStatus, and only this text distinguishes that refusal from a final one.
const inboxFullSuffix = "earlier values of this signal yet; send it again later"

var (
	// errInboxFull is the host's refusal. Its mark tells a sender of release 0.6 that it is temporary.
	errInboxFull = fmt.Errorf("%w: the saga hasn't consumed the %s", errclass.ErrTemporary, inboxFullSuffix)
	// errStillFull is the error of a sender that has stopped waiting for a full inbox.
	errStillFull = fmt.Errorf("%w: the saga hasn't consumed the %s", actor.ErrOverloaded, inboxFullSuffix)
)

func isInboxFull(refusal *failure) bool { return strings.HasSuffix(refusal.text(), inboxFullSuffix) }

const padding = " \t"

// padded appends white space that depends on the token to a JSON value. A host of release 0.6 drops
// a signal whose bytes equal those of the previous one. The padding makes equal values differ for
// such a host, without changing what they decode to.
func padded(value []byte, token string) []byte {
	digest := sha256.Sum256([]byte(token))
	for bit := range 64 {
		value = append(value, padding[digest[bit/8]>>(bit%8)&1])
	}
	return value
}

func unpadded(value []byte) []byte { return bytes.TrimRight(value, padding) }

var errNoSuchWait = fmt.Errorf("%w: none of the steps with which the saga began waits for this signal", ErrStatus)
