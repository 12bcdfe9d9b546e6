package main

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

const outboxesPath = "/api/v1/outboxes"

// addNoOutbox explains a response that lists no outboxes. If some nodes couldn't be queried
// (unasked), it lists them. Otherwise it adds a note that the program has no outbox.
func (t *table) addNoOutbox(unasked []adminapi.NodeError) {
	if len(unasked) == 0 {
		t.add("there is no outbox: the program doesn't call troupe.Outbox")
	}
	t.addUnasked(unasked)
}

func outboxList(c *call, _ []string) error {
	return show(c, outboxesPath, func(all adminapi.Outboxes, t *table) {
		if len(all.Outboxes) == 0 {
			t.addNoOutbox(all.Unasked)
			return
		}
		t.add("SENDERS", "NODE", "MOVING", "LAG", "STUCK", "DECIDED", "RETRIES", "DEAD LETTERS", "")
		for _, o := range all.Outboxes {
			note := o.Trouble
			if o.Paused && note == "" {
				note = "paused"
			}
			t.add(o.Senders, o.Node, o.Moving, ageText(o.LagSeconds), o.StuckMessages, o.Decided, o.Retries, o.DeadLetters, note)
			t.name(o.Senders)
		}
		t.addStuckReceivers(all.Outboxes)
		t.addUnasked(all.Unasked)
	})
}

func (t *table) addStuckReceivers(all []adminapi.Outbox) {
	var rows [][]any
	unlisted := 0
	for _, o := range all {
		unlisted += o.StuckReceivers - len(o.Stuck)
		for _, r := range o.Stuck {
			rows = append(rows, []any{r.Receiver, o.Senders, r.Messages, ageText(r.AgeSeconds), causeOf(r)})
		}
	}
	if rows == nil {
		return
	}
	t.add()
	t.add("STUCK RECEIVER", "SENDERS", "MESSAGES", "AGE", "CAUSE")
	for _, row := range rows {
		t.add(row...)
	}
	if unlisted > 0 {
		t.add(fmt.Sprintf("%d more receivers are stuck", unlisted))
	}
}

func causeOf(r adminapi.StuckReceiver) string {
	line, _, _ := strings.Cut(r.Cause, "\n")
	return cmp.Or(line, "the receiver is slow, or is catching up")
}

func ageText(seconds float64) string {
	return time.Duration(seconds * float64(time.Second)).Round(time.Second).String()
}

// receiverPath returns the management API's path for a receiver of durable messages. args holds
// either the receiving entity's type and id, or a single entity name.
func receiverPath(args []string) string {
	// Pass a single argument of the form "TYPE ID" unchanged. The node parses that form itself, and
	// treats quotes as part of the id.
	if typ, id, ok := adminapi.ParseEntityName(args[0]); ok && len(args) == 1 && !strings.HasPrefix(args[0], typ+" ") {
		args = []string{typ, id}
	}
	return outboxesPath + "/receivers/" + url.PathEscape(strings.Join(args, "/"))
}

func outboxShow(c *call, args []string) error {
	path := receiverPath(args) + "?" + url.Values{"senders": {c.senders}}.Encode()
	return show(c, path, func(all adminapi.MessageQueues, t *table) {
		t.addQueues(all, "no message waits for "+strings.Join(args, "/"), []any{"OFFSET", "TIME", "FROM", "COMMAND", ""},
			func(m adminapi.DurableMessage) []any {
				note := ""
				if m.Reason != "" {
					note = "reports a refusal: " + m.Reason
				}
				return []any{m.Offset, timeText(&m.Time), m.From, m.Command, note}
			})
	})
}

func outboxRefused(c *call, _ []string) error {
	return show(c, outboxesPath+"/refused", func(all adminapi.MessageQueues, t *table) {
		t.addQueues(all, "no durable message has become a dead letter", []any{"RECEIVER", "TIME", "FROM", "COMMAND", "REASON"},
			func(m adminapi.DurableMessage) []any {
				return []any{m.To, timeText(&m.Time), m.From, m.Command, m.Reason}
			})
	})
}

// addQueues adds a row for each durable message in all, followed by notes on stuck receivers and
// outbox errors. If there is nothing to show, it adds the text none instead.
func (t *table) addQueues(all adminapi.MessageQueues, none string, header []any, row func(adminapi.DurableMessage) []any) {
	if len(all.Queues) == 0 {
		t.addNoOutbox(all.Unasked)
		return
	}
	var messages []adminapi.DurableMessage
	var notes []string
	for _, q := range all.Queues {
		messages = append(messages, q.Messages...)
		if q.Stuck != nil {
			notes = append(notes, fmt.Sprintf("stuck for %s, with %d from %s: %s", ageText(q.Stuck.AgeSeconds), q.Stuck.Messages, q.Senders, causeOf(*q.Stuck)))
		}
		if q.Trouble != "" {
			notes = append(notes, fmt.Sprintf("the outbox of %s has trouble: %s", q.Senders, q.Trouble))
		}
	}
	switch {
	case messages != nil:
		t.add(header...)
	case notes == nil && len(all.Unasked) == 0:
		t.add(none)
	}
	for _, m := range messages {
		t.add(row(m)...)
	}
	for _, note := range notes {
		t.add(note)
	}
	t.addUnasked(all.Unasked)
}

func outboxRetry(c *call, args []string) error {
	return c.changeQueue(args, url.Values{"operation": {"Retry"}})
}

func outboxReject(c *call, args []string) error {
	through, which := "first", "its first waiting message"
	switch {
	case c.all && c.through != "":
		return usage("-all and -through exclude each other")
	case c.all || c.through == "all":
		through, which = "all", "all its waiting messages"
	case c.through != "" && c.through != through:
		through, which = c.through, "its waiting messages up to the offset "+c.through
	}
	if !c.yes {
		return usage("%s would refuse %s for good; troupe outbox show lists the messages. If you mean it, add -yes", strings.Join(args, "/"), which)
	}
	return c.changeQueue(args, url.Values{"operation": {"Reject"}, "through": {through}})
}

func (c *call) changeQueue(args []string, form url.Values) error {
	if c.senders != "" {
		form.Set("senders", c.senders)
	}
	return showChanged(c, receiverPath(args), form, func(m adminapi.Message, t *table) { t.add(m.Message) })
}
