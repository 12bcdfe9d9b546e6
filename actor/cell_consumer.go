package actor

import "github.com/troupe-go/troupe/internal/base/contract"

// consumerOption is the spawn option of an actor that takes its work from a shared queue.
type consumerOption struct{ consumer contract.Consumer }

func (c consumerOption) applySpawn(o *options) { o.consumer = c.consumer }

func (runtimeOf) ConsumerOption(c contract.Consumer) any { return consumerOption{c} }

// reportIdle tells the consumer at the end of a turn if the actor has nothing to handle.
func (c *cell) reportIdle() {
	if !c.receptive() || c.signalled() || c.mailbox.any() {
		return
	}
	stashed := 0
	if c.x != nil {
		stashed = len(c.x.stash)
	}
	c.spec.consumer.Idle(int(c.accepted), stashed)
}

// sharedBacklog returns the actor's share of the messages that wait in a queue outside its mailbox.
func (c *cell) sharedBacklog() int {
	if c.spec.consumer == nil {
		return 0
	}
	return c.spec.consumer.Backlog()
}

// reportAnswer tells the consumer of an answer that is a failure. It is safe on every goroutine.
func (c *cell) reportAnswer(to *process, answer any) {
	if a := askScopeOf(to); a == nil || a.consumer() != c.spec.consumer { // otherwise the ask reports its answer
		reportFailure(c.spec.consumer, answer)
	}
}

// followAnswer makes an ask report its answer to the consumer, because the handler has passed on the request or taken the asker's ref.
func (c *cell) followAnswer(asker *process) {
	if a := askScopeOf(asker); a != nil && a.consumer() == nil {
		a.update(func(s *scopeState) { s.consumer = c.spec.consumer })
	}
}

// consumer returns the consumer that follows the ask's answer, or nil.
func (a *askScope) consumer() contract.Consumer {
	if state := a.state.Load(); state != nil {
		return state.consumer
	}
	return nil
}

func reportFailure(to contract.Consumer, answer any) {
	if _, failed := untraced(answer).(Failure); failed {
		to.Failed()
	}
}
