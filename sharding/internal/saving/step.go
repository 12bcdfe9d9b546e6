package saving

// failuresMax is more than the number of failures that leads to retryMax.
const failuresMax = 8

// Step returns the state that follows s after event e, and the effects that the host must perform.
// These invariants hold:
//
//   - At most one call of the store is in progress, and only a state with a version is saved.
//   - An output leaves only if the store or a second node has its change.
//   - A change on which an output has relied is saved or handed over. It is dropped only if no host can
//     take it over, if a newer owner has saved, or after a conflict without backups.
//   - If outputs fail because of the store, their changes are dropped, unless earlier outputs relied on the state.
func (s State) Step(e Event, f Facts) (State, Effects) {
	if s.IsGone() {
		effects := s.stepGone(e, &f)
		return s, effects
	}
	waited := s.waitsForLoad()
	effects := s.step(e, &f)
	if !s.IsGone() {
		effects |= s.plan(&f)
	}
	if waited && (!s.waitsForLoad() || s.IsGone()) {
		effects |= Wake
	}
	return s, effects
}

func (s *State) step(e Event, f *Facts) Effects {
	switch e {
	case Open:
		s.open(f.Requested)
	case Changed:
		s.latest++
		if f.AnswersEarly {
			s.reliedOn = s.latest
		}
		return Publish
	case Passivated:
		s.use = passivated
	case Moved:
		s.use = moving
	case Parked:
		if s.use != moving && s.use != passivated {
			s.use = parked
		}
	case Evicted:
		if s.use == parked {
			s.use = passivated
		}
	case MoveCancelled:
		if s.use == moving {
			s.use = parked
		}
	case Released:
		return s.release(f)
	case Awaited:
		s.copied, s.awaited = 0, max(s.awaited, f.Change) // an earlier copy has been lost with its holder
		return ReleaseOutputs
	case Copied:
		s.copied = max(s.copied, f.Change)
		// A state that is ahead already adds nothing to the store's backlog.
		if f.IsBehind && !s.IsAhead() {
			s.awaited = max(s.awaited, f.Change)
			return ReleaseOutputs
		}
		return s.rely()
	case TimerExpired:
		if s.phase == delayed || s.phase == backingOff {
			return s.enqueue()
		}
	case Admitted:
		return s.beginCall(f)
	default:
		return s.endCall(e, f)
	}
	return 0
}

// stepGone handles outputs that arrive late. A state that was handed over is still in the backup.
func (s *State) stepGone(e Event, f *Facts) Effects {
	switch {
	case e == Copied && s.phase == gone:
		s.copied = max(s.copied, f.Change)
		return s.rely()
	case e == Copied, e == Awaited:
		s.copied = 0
		return ReleaseOutputs | FailOutputs
	}
	return 0
}

func (s *State) open(isRequested bool) {
	switch {
	case s.content == versioned:
		s.use = running
	case s.use == refused || s.use == requested:
	case isRequested:
		s.use = requested
	default:
		s.use = waiting
	}
}

// rely lets the outputs leave whose changes have a copy.
func (s *State) rely() Effects {
	s.reliedOn = max(s.reliedOn, s.copied)
	return ReleaseOutputs
}

// stopCatchingUp lets the outputs leave that have a copy, and have only waited for the store to catch up.
func (s *State) stopCatchingUp() Effects {
	if s.hasWaitingOutputs() && s.copied >= s.awaited {
		return s.rely()
	}
	return 0
}

func (s *State) beginCall(f *Facts) Effects {
	if s.phase != queued && s.phase != urgent { // a state that became urgent is in both queues
		return 0
	}
	s.phase, s.inFlight = calling, s.latest
	if s.failures == 0 {
		s.firstAttempt = f.Now
	}
	if s.content == versioned {
		return Save
	}
	return Load
}

func (s *State) endCall(e Event, f *Facts) Effects {
	s.phase = idle
	switch e {
	case Failed:
		return s.fail(f)
	case Conflict:
		if f.HasBackups && s.IsAhead() { // the next attempt may replace the stored version
			return s.fail(f)
		}
		return s.drop()
	case Fenced:
		return s.drop()
	}
	s.failures, s.isStuck = 0, false
	if e != Saved {
		return s.loaded(e == Found)
	}
	s.saved = s.inFlight
	if s.IsUnsaved() || s.use == passivated {
		return ReleaseOutputs
	}
	return ReleaseOutputs | Publish // otherwise a failover would have to save all states again
}

func (s *State) loaded(found bool) (effects Effects) {
	// A host that doesn't save may have started the entity cold, so its state counts only if the store has none.
	if found || s.content == missing {
		effects = TakeStored
		s.saved = s.latest
	}
	if s.content == unversioned || found && s.waitsForLoad() {
		effects |= Publish
	}
	s.content = versioned
	if s.waitsForLoad() || s.use == refused {
		s.use = running
	}
	return effects
}

func (s *State) fail(f *Facts) Effects {
	if s.waitsForLoad() {
		s.use = refused
	}
	if s.content == missing { // the entity's own backoff decides when to load again
		return 0
	}
	s.failures, s.isStuck = min(s.failures+1, failuresMax), f.Now.Sub(s.firstAttempt) >= Patience
	effects := s.stopCatchingUp()
	if s.isStuck && !s.IsAhead() {
		return s.drop()
	}
	s.phase = backingOff
	return effects | SetTimer
}

// release passes the state on. Without backups, or if outputs wait for the store, the next host could save
// changes whose outputs have failed here, so it only gets unsaved states on which outputs have relied.
func (s *State) release(f *Facts) Effects {
	effects := s.stopCatchingUp()
	if s.IsUnsaved() && (f.IsLast || !s.IsAhead() && (!f.HasBackups || s.hasWaitingOutputs())) {
		return s.drop()
	}
	if s.content != missing && !f.IsLast && (s.use != passivated || s.IsUnsaved()) {
		effects |= HandOver
	}
	s.phase = gone
	return effects | FailOutputs | Forget
}

func (s *State) drop() Effects {
	s.phase, s.copied = dropped, 0
	return Drop | RemoveCopy | FailOutputs | Forget
}

// plan begins or cancels the next call of the store, and forgets a state that is no longer needed.
func (s *State) plan(f *Facts) Effects {
	switch {
	case s.phase == calling:
	case s.IsUnsaved() || s.waitsForLoad():
		return s.schedule(f)
	case s.use == parked:
		s.phase = gone
		return Forget
	case s.use == passivated:
		s.phase = gone
		return RemoveCopy | Forget
	default:
		s.phase = idle
	}
	return 0
}

func (s *State) schedule(f *Facts) Effects {
	mayWait := f.HasBackups && s.use == running && !s.hasWaitingOutputs()
	switch {
	case s.phase == backingOff, s.phase == urgent, s.phase == queued && !s.isUrgent(), s.phase == delayed && mayWait:
		return 0
	case s.phase == idle && mayWait:
		s.phase = delayed
		return SetTimer
	}
	return s.enqueue()
}

func (s *State) isUrgent() bool {
	return s.hasWaitingOutputs() || s.use == requested || s.use == moving
}

func (s *State) enqueue() Effects {
	if s.isUrgent() {
		s.phase = urgent
		return EnqueueFirst
	}
	s.phase = queued
	return Enqueue
}
