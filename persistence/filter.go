package persistence

import "github.com/troupe-go/troupe/actor"

// This file is the pipeline's stage filter for commands, feed records and reminders. The filter for
// durable messages is in receiving.go.

// filterCommand filters out duplicates and outdated reminders. It reports whether the command should be
// passed to Decide; if not, it takes care of the reply or confirmation.
func (e *entity) filterCommand(ctx *actor.Context, c *command) bool {
	message := e.commandForFilters()
	id, key := e.identify(ctx, message)
	c.id = id
	if c.id.Key == "" && c.record == nil {
		return e.filterReminder(ctx, c, message)
	}
	c.request = requestOf(ctx, c.id)
	known, repeated := e.recognise(ctx, c, key, message)
	if c.step != nil && c.step.refusal != nil {
		e.refuse(ctx, c, c.step.refusal)
		return false
	}
	if c.record != nil && !e.filterRecord(ctx, c, repeated) {
		return false
	}
	switch {
	case !repeated:
		return e.filterReminder(ctx, c, message)
	case e.gathering != nil:
		e.gathering.addDuplicate(ctx, duplicateOf(c, message, known))
	default:
		duplicateOf(c, message, known).answer(ctx)
	}
	return false
}

// filterRecord reports whether a command from a feed should be passed to Decide, and otherwise
// answers the feed. repeated is true if the command's id is already remembered.
func (e *entity) filterRecord(ctx *actor.Context, c *command, repeated bool) bool {
	if e.feeds.isDuplicate(c.record) {
		c.record.Confirm(true)
		return false
	}
	c.position = e.feeds.positionOf(c.record)
	switch {
	// Only the command is a duplicate, so confirm the record as new. A feed may infer from a
	// duplicate record that its topic was recreated.
	case repeated:
		e.replyWithoutEvents(ctx, c)
		return false
	case e.feeds.wasRefused(c.record):
		ctx.Reply(actor.Failure{Err: errRefusedBefore})
		return false
	}
	return true
}

// filterReminder reports whether message should be passed to Decide. It returns false, and drops the
// delivery, if message delivers a reminder that was cancelled or replaced.
func (e *entity) filterReminder(ctx *actor.Context, c *command, message any) bool {
	row, delivered := e.reminders.delivered(message)
	if delivered && !e.reminders.isCurrent(row) {
		// Verify ownership first. A replaced owner doesn't know the reminders that its successor
		// has set, and would drop them as outdated.
		c.plan.add(ownAction, func(ctx *actor.Context) { e.reminders.drop(ctx, row) }, nil)
		e.verify(ctx, c)
		return false
	}
	c.reminder, c.once = row.Name, delivered && row.Once
	return true
}
