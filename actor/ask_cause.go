package actor

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"github.com/troupe-go/troupe/internal/actors/handle"
)

// explained annotates err, the error of a failed wait for p, with any reason for the delay that
// this node knows, such as a missing connection. msg is the request, or nil.
func explained(p *process, msg any, err error) error {
	if errors.Is(err, ErrDeadLetter) {
		return err // a dead letter already names its cause
	}
	search := causeSearch{msg: untraced(msg), refsLeft: maxCauseRefs}
	if cause := search.at(p); cause != nil {
		return fmt.Errorf("%w: %w", err, cause)
	}
	return err
}

// noteFailure records that a handler of the request has failed, so that a later timeout can name
// cause. Only the first failure is kept.
func (r *reply) noteFailure(cause string) {
	r.update(func(s *scopeState) { s.failure = cmp.Or(s.failure, &cause) })
	if s := r.state.Load(); s.failure == &cause && s.onFailure != nil {
		s.onFailure(cause)
	}
}

// OnFailure implements handle.Asks.
func (runtimeOf) OnFailure(promise PID, f func(cause string)) {
	if a := askScopeOf(promise.p); a != nil {
		a.update(func(s *scopeState) { s.onFailure = f })
	}
}

// ReportFailure implements handle.Asks.
func (runtimeOf) ReportFailure(asker PID, cause string) {
	if askScopeOf(asker.p) != nil {
		reportCause(asker.p, cause)
	}
}

// withFailure appends the handler failure recorded by noteFailure to err, if err is a timeout. The
// failure is added as text, so it doesn't affect errors.Is.
func (r *reply) withFailure(err error) error {
	_, late := errors.AsType[*timeoutError](err)
	if s := r.state.Load(); late && s != nil && s.failure != nil {
		return fmt.Errorf("%w: %s", err, *s.failure)
	}
	return err
}

// maxCauseRefs limits how many refs are examined to explain one failed ask. The limit is needed
// because routers may be large, or form a cycle.
const maxCauseRefs = 256

// causeSearch follows the path of a request until it finds a reason for its delay.
type causeSearch struct {
	msg      any
	refsLeft int
}

// at returns the reason why messages to p are delayed, or nil if no reason is known. p may be nil.
func (s *causeSearch) at(p *process) error {
	if p == nil || s.refsLeft == 0 {
		return nil
	}
	s.refsLeft--
	t := p.t
	if byPath, ok := t.(*pathTarget); ok {
		t = byPath.find()
	}
	switch t := t.(type) {
	case *cell:
		if cause := p.sys.suspended.cause(t); cause != nil {
			// Use %v rather than %w: the asker must not mistake the actor's failure for the outcome
			// of its request.
			return fmt.Errorf("the actor has failed and hasn't been restarted yet: %v", cause)
		}
		if proxy, ok := p.sys.proxies.Load(&t.process); ok {
			return s.behind(proxy.(handle.Explainer[PID]))
		}
	case *virtualTarget:
		return s.behind(t.ref)
	case *remoteTarget:
		if l, ok := t.link.(connectionReporter); ok {
			return l.ConnectionError()
		}
	}
	return nil
}

// AddProxy implements handle.Asks.
func (r runtimeOf) AddProxy(proxy PID, e handle.Explainer[PID]) { r.sys.proxies.Store(proxy.p, e) }

// behind returns the reason why messages through a forwarding ref, such as a router, are delayed,
// or nil. It consults ref first, and then the refs to which ref may have forwarded the request.
func (s *causeSearch) behind(ref handle.Explainer[PID]) error {
	e := ref.Explain(s.msg)
	if e.Cause != nil {
		return e.Cause
	}
	for _, next := range e.Hops[:min(len(e.Hops), s.refsLeft)] {
		cause := s.at(next.p)
		if cause != nil && len(e.Hops) > 1 {
			return fmt.Errorf("the request may have gone to %v: %w", next, cause)
		}
		if cause != nil {
			return cause
		}
	}
	return nil
}

// connectionReporter is implemented by a link that can report why it isn't connected.
type connectionReporter interface {
	// ConnectionError returns why there is no connection to the node, or nil.
	ConnectionError() error
}

// suspendedActors records the error of each failed actor that is waiting for its supervisor's
// decision or for its backoff, so that timed-out asks can name that error. It is safe for
// concurrent use.
type suspendedActors struct {
	mu     sync.Mutex
	causes map[*cell]error
}

func (s *suspendedActors) add(c *cell, cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.causes == nil {
		s.causes = map[*cell]error{}
	}
	s.causes[c] = cause
}

func (s *suspendedActors) remove(c *cell) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.causes, c)
	if len(s.causes) == 0 {
		s.causes = nil
	}
}

// cause returns the failure of c, or nil if c isn't suspended.
func (s *suspendedActors) cause(c *cell) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.causes[c]
}
