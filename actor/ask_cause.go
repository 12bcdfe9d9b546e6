package actor

import (
	"errors"
	"fmt"
	"sync"

	"github.com/troupe-go/troupe/internal/base/lifecycle"
)

// delayReporter is a [Handler] that may keep messages for a while.
type delayReporter interface {
	// DelayCause returns why messages wait now, or nil. It must not block and must be safe for
	// concurrent use.
	DelayCause() error
}

// explained adds to the error of a wait for p what this node knows about the cause of the delay. msg
// is the request, or nil.
func explained(p *process, msg any, err error) error {
	if errors.Is(err, ErrDeadLetter) {
		return err // has its cause
	}
	search := causeSearch{msg: untraced(msg), refsLeft: causeRefsMax}
	if cause := search.at(p); cause != nil {
		return fmt.Errorf("%w: %w", err, cause)
	}
	return err
}

// causeRefsMax is how many refs are examined for one error. Routers may be large, or form a cycle.
const causeRefsMax = 256

// causeSearch follows the path of a request until it finds a reason for its delay.
type causeSearch struct {
	msg      any
	refsLeft int
}

// at returns why messages to p wait, or nil. p may be nil.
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
			// As text: the asker must not mistake the actor's failure for the outcome of its request.
			return fmt.Errorf("the actor has failed and hasn't been restarted yet: %v", cause)
		}
		if proxies, _ := Extension(p.sys, lifecycle.NewProxies[*System]); proxies != nil {
			return s.behind(proxies.Reporter(PID{p: &t.process}))
		}
	case *virtualTarget:
		return s.behind(t.handler)
	case *remoteTarget:
		if l, ok := t.link.(connectionReporter); ok {
			return l.ConnectionError()
		}
	}
	return nil
}

// behind is at for the handler of a ref, which may be nil.
func (s *causeSearch) behind(handler any) error {
	if h, ok := handler.(delayReporter); ok {
		if cause := h.DelayCause(); cause != nil {
			return cause
		}
	}
	switch h := handler.(type) {
	case hopReporter:
		return s.at(h.NextHop().p)
	case hopsReporter:
		hops := h.PossibleHops(s.msg)
		for _, next := range hops[:min(len(hops), s.refsLeft)] {
			if cause := s.at(next.p); cause != nil && len(hops) > 1 {
				return fmt.Errorf("the request may have gone to %v: %w", next, cause)
			} else if cause != nil {
				return cause
			}
		}
	}
	return nil
}

// hopsReporter is a [Handler] that chooses a ref for each message.
type hopsReporter interface {
	// PossibleHops returns the refs to which msg may have gone. msg may be nil. The caller doesn't
	// change the slice.
	PossibleHops(msg any) []PID
}

// hopReporter is a [Handler] that knows the ref to which it passes its messages.
type hopReporter interface {
	// NextHop returns that ref, or zero while the handler keeps the messages.
	NextHop() PID
}

// connectionReporter is a [Link] that knows why its messages wait.
type connectionReporter interface {
	// ConnectionError returns why there is no connection to the node, or nil.
	ConnectionError() error
}

// suspendedActors has the failures of the actors that wait for their supervisor or their backoff.
// It is safe for concurrent use.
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
	if delete(s.causes, c); len(s.causes) == 0 {
		s.causes = nil
	}
}

// cause returns the failure of c, or nil if c isn't suspended.
func (s *suspendedActors) cause(c *cell) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.causes[c]
}
