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
