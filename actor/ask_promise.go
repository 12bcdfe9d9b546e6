package actor

import "time"

// Promise is a ref that takes one answer. It is for code that asks on behalf of others and can't
// wait, such as a gateway to another protocol. Make one with [System.Promise], and send the request
// with its PID as the sender.
type Promise struct{ reply *reply }

// Promise returns a promise that calls then once: with the answer, or with one of the errors of
// [Ask] if there is none within the time. then runs on the goroutine that answers, so it must not
// block.
func (s *System) Promise(within time.Duration, then func(answer any, err error)) Promise {
	r := s.newReply(nil, termFrom(s.clock.Now(), within))
	expiry := r.expire()
	r.gate.Notify(func() {
		expiry.stop()
		s.temps.remove(r)
		value, err := r.result()
		if f, failed := value.(Failure); failed {
			value, err = nil, f.cause()
		}
		s.contain("the function of a Promise", func() { then(value, err) })
	})
	return Promise{r}
}

// PID returns the ref.
func (p Promise) PID() PID { return PID{p: &p.reply.process} }

// Fail ends the promise with an error, unless it has ended. That cancels work that follows its caller.
func (p Promise) Fail(err error) { p.reply.giveUp(err) }

// AskDeadline returns the time at which an asker gives up. It returns false if the ref isn't that
// of an [Ask], or if the ask is on another node and no request has brought its deadline.
func AskDeadline(asker PID) (time.Time, bool) {
	if a := askScopeOf(asker.p); a != nil {
		return a.deadline, true
	}
	return time.Time{}, false
}
