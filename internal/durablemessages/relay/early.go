package relay

import "slices"

// An entity can store several durable messages in one append only if it receives each of them before
// the previous one is confirmed. Such an early step travels through the mailbox like any other. If
// the append fails, the step may still be there, and the entity's next incarnation must not handle it:
// its position would make the lost messages before it look like duplicates.

// HasNext reports whether the batch has a further item after s.
func (s *Step) HasNext() bool { return s.index+1 < len(s.run.items) }

// SendNext sends the entity the durable message after s, although s isn't confirmed yet. The value
// write is any comparable value that identifies the append which will store s. SendNext does nothing
// if the batch has no further message or is ending.
func (s *Step) SendNext(write any) {
	r := s.run
	r.inlet.mu.Lock()
	isNewest := s.index == r.next+len(r.early)
	if !isNewest || !s.HasNext() || r.ended || r.expired || r.cursor.current != r {
		r.inlet.mu.Unlock()
		return
	}
	next := r.newStep(s.index + 1)
	next.follows = write
	r.early = append(r.early, next)
	r.inlet.mu.Unlock()
	next.deliver()
}

// Overtakes reports whether s was sent early, and an earlier message of its batch is neither confirmed
// nor part of the append write. The entity must then fail the step instead of handling it.
func (s *Step) Overtakes(write any) bool {
	if s.follows == nil || s.follows == write {
		return false
	}
	s.run.inlet.mu.Lock()
	defer s.run.inlet.mu.Unlock()
	return s.run.next < s.index
}

// withdraw is called if s is answered out of turn. If s was sent early, the batch then ends before it,
// and the courier sends the rest again. The caller must hold Inlet.mu.
func (r *run) withdraw(s *Step) {
	if s.index <= r.next {
		return
	}
	if i := slices.Index(r.early, s); i >= 0 {
		r.early, r.expired = r.early[:i], true
	}
}
