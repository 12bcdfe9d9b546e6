package relay

// holdState tracks whether the confirmation of a [Step] is postponed until the entity has stored
// the record's position.
type holdState uint8

const (
	notHeld  holdState = iota // a confirmation takes effect at once
	holding                   // Hold was called, and the record isn't confirmed yet
	withheld                  // a confirmation has arrived, and takes effect at Release
)

// Hold postpones any confirmation of the record that arrives before [Step.EndHold], so that the
// caller can first store the record's position. A refusal or a failure still takes effect at once.
func (s *Step) Hold() {
	in := s.run.inlet
	in.mu.Lock()
	defer in.mu.Unlock()
	if s.hold == notHeld {
		s.hold = holding
	}
}

// EndHold stops postponing the confirmation of the feed record, which [Step.Hold] began to do. It
// reports whether a confirmation arrived between the two calls. If so, that confirmation takes
// effect only when the caller calls [Step.Release].
func (s *Step) EndHold() bool {
	in := s.run.inlet
	in.mu.Lock()
	defer in.mu.Unlock()
	if s.hold == holding {
		s.hold = notHeld
	}
	return s.hold == withheld
}

// Release applies a confirmation that [Step.Hold] has postponed. If err isn't nil, it fails the
// batch instead, like [Step.Fail].
func (s *Step) Release(err error) {
	in := s.run.inlet
	in.mu.Lock()
	if s.hold != withheld {
		in.mu.Unlock()
		return
	}
	s.hold = notHeld
	if err != nil {
		s.endAndUnlock(err, false)
		return
	}
	s.confirmAndUnlock(false)
}

// ReleaseLast is like [Step.Release], but also ends the batch after this record. The feed then
// sends the remaining records again.
func (s *Step) ReleaseLast(err error) {
	s.run.expire()
	s.Release(err)
}
