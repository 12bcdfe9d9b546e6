package actor

import "time"

// Promise is a ref that accepts one answer and passes it to a callback. It is for code that asks on
// behalf of others and must not block, such as a bridge to another protocol. Create one with
// [System.Promise], and send the request with the promise's PID as the sender.
type Promise struct{ reply *reply }

// Promise returns a promise that waits for an answer for the duration within. It calls the function
// then exactly once, with the answer or with one of the errors of [Ask]. That function runs on the
// goroutine that completes the promise, so it must not block.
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

// PID returns the ref to use as the sender of the request.
func (p Promise) PID() PID { return PID{p: &p.reply.process} }

// Fail completes the promise with err, unless it has already completed. This also cancels work that
// the receiver has started for the request with WorkOptions.FollowCaller.
func (p Promise) Fail(err error) { p.reply.giveUp(err) }

// AskDeadline returns the deadline of the ask that asker, the sender of a request, refers to. It
// returns false if asker isn't an [Ask], or is an ask on another node whose deadline hasn't reached
// this node with a request.
func AskDeadline(asker PID) (time.Time, bool) {
	if a := askScopeOf(asker.p); a != nil {
		return a.deadline, true
	}
	return time.Time{}, false
}
