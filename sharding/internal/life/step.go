package life

// Step returns the state that follows s after event e, and the effects that the host must perform.
// These invariants hold:
//
//   - [Spawn] is requested only for an entity that has no actor, here or on a former host.
//   - An entity keeps its record and its permit until its actor is gone, or couldn't be spawned.
//   - Each permit is returned once, and each counted actor leads to one [CountStop] or [Watch].
//   - Only a halt, [SpawnFailed], [Remove] or [Discarded] deletes an entity that has buffered messages.
func (s State) Step(e Event, f Facts) (State, Effects) {
	var effects Effects
	switch {
	case e == Used:
		s.stopPending = false
	case s.HasActor():
		effects = s.stepWithActor(e, f)
	default:
		effects = s.stepWithoutActor(e, f)
	}
	return s, effects
}

func (s *State) stepWithoutActor(e Event, f Facts) Effects {
	switch {
	case e == Start && s.phase == Waiting && !f.ShardStopping && !f.OnFormerHost:
		return Spawn
	case e == Start:
		return s.releasePermit()
	case e == PermitGranted: // even after Remove; the Start that follows then passes the permit on
		s.permit = permitHeld
	case s.phase == Removed:
	case e == PermitQueued && s.permit == noPermit:
		s.permit = permitWanted
	// An entity that couldn't start or couldn't empty its stash would only delay the hand-off again.
	case e == StartOnce && s.ending <= finished && !f.Halting && !f.OnFormerHost:
		s.stopPending = true
		return s.enter(Waiting, Spawn)
	case e == Spawned && s.phase == Waiting:
		s.phase, s.ending, s.servedLate = Starting, unfinished, false
	case e == NameTaken && s.phase == Waiting:
		s.servedLate = true // makes a hand-off start the entity after the Terminated
		return s.enter(Passivated, Watch)
	case e == Buffered && s.phase == Dormant:
		return s.enter(Waiting, RequestStart)
	case e == Halt && s.HasBackoffTimer():
		return s.enter(BackingOff, ExpireTimer)
	case e == Halt, e == Passivate:
		s.stopPending = true
	case e == TimerExpired && s.HasBackoffTimer() && !f.ShardStopping:
		return s.endBackoff(f)
	case e == Resume && s.HasBackoffTimer(): // the timer was ignored if it expired during the hand-off
		return SetTimer
	case e == Resume && (f.HasMessages || f.Remembered):
		return s.enter(Waiting, RequestStart)
	case e == Resume, e == Remove:
		return s.remove()
	case e == Discarded:
		s.remove()
	}
	return 0
}

func (s *State) stepWithActor(e Event, f Facts) Effects {
	switch {
	case e == SpawnFailed && s.phase == Starting:
		return s.remove()
	case e == Started && s.phase == Starting && (s.stopPending || f.Contended):
		s.stopPending = false
		return s.enter(Active, Deliver|StopAgain)
	case e == Started && s.phase == Starting:
		return s.enter(Active, Deliver)
	case (e == Passivate || e == Halt) && s.phase == Active:
		return s.enter(Passivating, Drain)
	case e == Passivate, e == Halt, e == HandOff && s.phase == Starting:
		s.stopPending = true
	case e == HandOff && s.phase == Active:
		s.phase = Moving
	case e == ServedLate && s.WasAskedToStop():
		s.servedLate = true
	case e == StopWithdrawn && s.WasAskedToStop():
		return s.withdrawStop(f)
	case e == PostStop && s.phase == Active:
		s.phase = Exited
	case e == PostStop && s.phase == Passivating:
		s.phase = Passivated
	case e == PostStop && s.phase == Moving:
		s.phase = Moved
	case e == MailboxClosed && !s.IsAlive():
		s.ending = endingOf(f)
		if s.phase == Moved {
			return s.enter(Stopped, CountStop) | s.releasePermit()
		}
	case e == Terminated && !s.IsCounted():
		return s.terminate(f)
	}
	return 0
}

func endingOf(f Facts) ending {
	switch {
	case f.Finished && f.LeftStash:
		return finishedWithStash
	case f.Finished:
		return finished
	case f.LeftStash:
		return leftStash
	}
	return unfinished
}

// withdrawStop lets an entity continue after a cancelled hand-off, unless it is too late for that.
func (s *State) withdrawStop(f Facts) (effects Effects) {
	if s.IsCounted() {
		effects = Watch
	}
	switch {
	case !s.IsAlive():
		return s.enter(Passivated, effects)
	case f.Expired:
		return s.enter(Passivating, effects)
	case f.Halting || !f.Deliverable:
		return s.enter(Passivating, effects|RepeatDrain)
	}
	s.servedLate = true
	return s.enter(Active, effects|DeliverLate)
}

// terminate decides what follows the end of a watched actor.
func (s *State) terminate(f Facts) (effects Effects) {
	if f.FailedToStart {
		s.ending = failedToStart
	}
	mustRun := f.Remembered && !s.IsFinished()
	effects = ResetFailures
	// A remembered entity that stops itself would restart in a tight loop, so that counts as a
	// failure.
	if f.Failed || mustRun && !s.WasAskedToStop() {
		effects = CountFailure | SetTimer
	}
	switch {
	case f.Halting:
		return effects | s.remove() | AnswerHalts
	case f.ShardStopping && s.phase == Starting:
		s.phase = Waiting
	case f.ShardStopping:
		s.phase = Stopped
	case effects.Has(CountFailure):
		s.phase = BackingOff
	case !f.HasMessages && !mustRun:
		return effects | s.remove() | Forget
	// The eviction policy frees no permit for an entity that it has evicted again meanwhile, so the
	// entity keeps its own. It doesn't do so twice in a row, because other entities are waiting.
	case s.stopPending && s.permit == permitHeld:
		s.permit = permitInherited
		return s.enter(Waiting, effects|RequestStart)
	default:
		effects |= s.enter(Waiting, RequestStart)
	}
	return effects | s.releasePermit()
}

func (s *State) endBackoff(f Facts) Effects {
	switch {
	case f.Halting:
		return s.remove() | AnswerHalts
	case f.HasMessages || f.Remembered:
		return s.enter(Waiting, RequestStart)
	case s.phase == Dormant:
		return s.remove()
	}
	return s.enter(Dormant, BeginDormancy|SetTimer)
}

func (s *State) enter(phase Phase, effects Effects) Effects {
	s.phase = phase
	return effects
}

func (s *State) remove() Effects { return s.enter(Removed, Delete) | s.releasePermit() }

func (s *State) releasePermit() Effects {
	if !s.HasPermit() {
		return 0
	}
	s.permit = noPermit
	return ReleasePermit
}
