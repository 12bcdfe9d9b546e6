package actor

import (
	"errors"
	"fmt"
	"sync"

	"github.com/troupe-go/troupe/internal/lifecycle"
)

// delayReporter is a [Handler] that may keep messages for a while.
type delayReporter interface {
	// DelayCause returns why messages wait now, or nil. It must not block and must be safe for
	// concurrent use.
	DelayCause() error
}

// explained adds to the error of a wait for p what this node knows about the cause of the delay.
func explained(p *process, err error) error {
	if errors.Is(err, ErrDeadLetter) {
		return err // has its cause
	}
	t := p.t
	if byPath, ok := t.(*pathTarget); ok {
		t = byPath.find()
	}
	switch t := t.(type) {
	case *cell:
		if cause := p.sys.suspended.cause(t); cause != nil {
			// As text: the asker must not mistake the actor's failure for the outcome of its request.
			return fmt.Errorf("%w: the actor has failed and hasn't been restarted yet: %v", err, cause)
		}
		if proxies, _ := Extension(p.sys, lifecycle.NewProxies[*System]); proxies != nil {
			return explainedBy(proxies.Reporter(PID{p: &t.process}), err)
		}
	case *virtualTarget:
		return explainedBy(t.handler, err)
	case *remoteTarget:
		if l, ok := t.link.(connectionReporter); ok {
			if cause := l.ConnectionError(); cause != nil {
				return fmt.Errorf("%w: %w", err, cause)
			}
		}
	}
	return err
}

// explainedBy is explained for the handler of a ref, which may be nil.
func explainedBy(handler any, err error) error {
	if h, ok := handler.(delayReporter); ok {
		if cause := h.DelayCause(); cause != nil {
			return fmt.Errorf("%w: %w", err, cause)
		}
	}
	if h, ok := handler.(hopReporter); ok {
		if next := h.NextHop(); next.p != nil {
			return explained(next.p, err)
		}
	}
	return err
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
