package relay

// holdState says whether the confirmation of a [Step] has to wait until the entity has stored the record's position.
type holdState uint8

const (
	notHeld  holdState = iota // a confirmation takes effect at once
	holding                   // between Hold and EndHold, while the record has no confirmation
	withheld                  // the record is confirmed, and only Release ends the step
)

// Hold withholds a confirmation that arrives before [Step.EndHold]. A refusal or a failure still takes effect at once.
func (s *Step) Hold() {
	in := s.run.inlet
	in.mu.Lock()
	defer in.mu.Unlock()
	if s.hold == notHeld {
		s.hold = holding
	}
}

// EndHold reports whether a confirmation is withheld. If so, the caller must call [Step.Release].
func (s *Step) EndHold() bool {
	in := s.run.inlet
	in.mu.Lock()
	defer in.mu.Unlock()
	if s.hold == holding {
		s.hold = notHeld
	}
	return s.hold == withheld
}

// Release lets a withheld confirmation take effect. If err isn't nil, the batch ends as with [Step.Fail] instead.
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

// ReleaseLast is [Step.Release] that also ends the batch. The feed sends the remaining records again.
func (s *Step) ReleaseLast(err error) {
	s.run.expire()
	s.Release(err)
}
