package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/persistence/projection"
)

// maxMessageWait is how long a durable message may remain undelivered before the doctor reports it.
// It allows enough time for a failover and the next delivery attempt.
const maxMessageWait = 30 * time.Second

// outboxRules check the delivery of durable messages by the couriers that run on this node.
var outboxRules = []rule{
	{"outbox-failing", true, "remove the cause; the courier loses no message, and retries by itself. troupe outbox list shows the backlog",
		outboxes("couriers of durable messages can't work", func(s courier.Status) []string {
			if s.Trouble == "" {
				return nil
			}
			return []string{s.Senders + " (" + excerpt(s.Trouble) + ")"}
		})},
	{"outbox-stuck", false, "fix the receiver, and its messages arrive by themselves; troupe outbox show TYPE/ID lists them, " +
		"and troupe outbox reject gives up a message that can never succeed. If the receivers work but can't keep up, " +
		"the program has to lower OutboxConfig.BusyMax, so that their backlogs count as lag and slow the senders down",
		outboxes("receivers of durable messages are stuck", stuckReceivers)},
	{"outbox-behind", false, "if the courier is paused, run troupe projection resume outbox-TYPE; otherwise make the receivers or " +
		"their store faster, or slow the senders down", outboxes("durable messages are late", lagOfOutbox)},
	{"outbox-stranded", false, courier.StrandedAdvice, strandedMessages},
}

func strandedMessages(f *facts) string {
	var all []string
	for _, s := range f.work.stranded {
		all = append(all, s.Senders+" ("+excerpt(s.Example)+")")
	}
	return listed("types have pending durable messages, but no outbox", all)
}

// outboxes returns a rule check that calls describe for each local courier, and lists the resulting
// problems after the heading what.
func outboxes(what string, describe func(courier.Status) []string) func(*facts) string {
	return func(f *facts) string {
		var all []string
		for _, s := range f.work.outboxes {
			all = append(all, describe(s)...)
		}
		return listed(what, all)
	}
}

func stuckReceivers(s courier.Status) (all []string) {
	for _, r := range s.Stuck {
		ageUnknown := r.Age == 0 && r.Parked > 0 && r.Failures > 0 // the first message is damaged
		if r.Age > maxMessageWait || ageUnknown {
			cause := cmp.Or(excerpt(r.Cause), "the receiver is slow, or is catching up")
			all = append(all, fmt.Sprintf("%v (%d from %s, for %v: %s)", r.Address, r.Messages, s.Senders, r.Age.Round(time.Second), cause))
		}
	}
	return all
}

func lagOfOutbox(s courier.Status) []string {
	refuses := s.LagMax > 0 && s.Lag > s.LagMax
	if s.Trouble != "" || s.Lag <= maxMessageWait && !refuses {
		return nil
	}
	text := s.Lag.Round(time.Second).String()
	if s.Paused {
		text = "paused, " + text
	}
	if refuses {
		text += fmt.Sprintf("; above the LagMax of %v, so commands that send are refused", s.LagMax)
	}
	return []string{s.Senders + " (" + text + ")"}
}

// withoutCouriers filters the slice all in place, and drops the projections through which couriers
// read the journal. The doctor's projection rules must not apply to those, because advice such as
// skipping an event would lose durable messages.
func withoutCouriers(all []projection.Instance, couriers []courier.Status) []projection.Instance {
	return slices.DeleteFunc(all, func(p projection.Instance) bool {
		return slices.ContainsFunc(couriers, func(s courier.Status) bool { return courier.Name(s.Senders) == p.Name })
	})
}
