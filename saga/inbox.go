package saga

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
)

// inbox has the signals of a branching saga, in which each visit of a wait takes one signal. It is a pure value.
type inbox struct {
	unread []letter          // oldest first
	latest map[string][]byte // the last value of each signal
	tokens []string          // of the latest calls of Send
}

type letter struct {
	signal string
	value  []byte
}

const (
	// unreadMax is how many values of one signal can wait for their visits.
	unreadMax = 16
	// tokensMax is how many calls of Send a saga recognises when their requests are repeated.
	tokensMax = 256
)

func (b inbox) with(l letter, token string) inbox {
	latest := make(map[string][]byte, len(b.latest)+1)
	maps.Copy(latest, b.latest)
	latest[l.signal] = l.value
	b.latest, b.unread = latest, append(slices.Clip(b.unread), l)
	if token != "" {
		b.tokens = append(slices.Clip(b.tokens[max(0, len(b.tokens)+1-tokensMax):]), token)
	}
	return b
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

// repeats reports whether a branching saga has had a signal already: from the same call of Send, or with the same value
// while no visit is waiting for a new one.
func (p progress) repeats(l letter, token string) bool {
	b := p.path.inbox
	if slices.Contains(b.tokens, token) {
		return true
	}
	latest, known := b.latest[l.signal]
	wanted := p.step().Name == l.signal && !p.signalled()
	return known && bytes.Equal(latest, l.value) && !wanted
}

// receive returns the events with which a branching saga takes a signal: none for a repetition.
func (p progress) receive(l letter, token string) ([]event, error) {
	q := p.path
	_, known := q.inbox.latest[l.signal]
	at := indexOf(q.Steps, l.signal)
	switch {
	case p.repeats(l, token):
		return nil, nil
	case at < 0 || q.Steps[at].Kind != kindSignal:
		return nil, errNoSuchWait
	case !p.abortable() || !q.mayReach(at):
		if known {
			return nil, nil
		}
		return nil, fmt.Errorf("%w: the saga is %s, and won't wait for this signal any more", ErrStatus, p.status())
	case len(q.inbox.values(l.signal)) >= unreadMax:
		return nil, fmt.Errorf("%w: the saga hasn't taken %d earlier values of this signal yet; send it again later", ErrStatus, unreadMax)
	}
	return []event{{Kind: pathSignalled, Step: l.signal, Signal: l.value, Token: token}}, nil
}

var errNoSuchWait = fmt.Errorf("%w: none of the steps with which the saga began waits for this signal", ErrStatus)
