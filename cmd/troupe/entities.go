package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// entityOf parses an entity's type and id from command-line arguments. args holds either the type
// and the id, or a single name in the form that errors and logs use, such as trip/42.
func entityOf(args []string) (typ, id string, err error) {
	if len(args) == 2 {
		if args[1] == "" || args[0] == "" || strings.Contains(args[0], "/") {
			return "", "", usage("want a type without a slash and an id, such as trip 42; troupe shard list shows the types")
		}
		return args[0], args[1], nil
	}
	typ, id, ok := adminapi.ParseEntityName(args[0])
	if !ok {
		return "", "", usage("%.200q names no entity: want its type and its id, such as trip 42 or trip/42, or its path, such as /sharding/trip/42", args[0])
	}
	return typ, id, nil
}

func entityShow(c *call, args []string) error {
	typ, id, err := entityOf(args)
	if err != nil {
		return err
	}
	if c.at < 0 || c.before < 0 {
		return usage("-at and -before take the number of an event, from 1 on")
	}
	query := url.Values{"include": {"all"}, "limit": {strconv.Itoa(c.limit)}}
	if c.at > 0 {
		query.Set("at", strconv.Itoa(c.at))
		query.Set("before", strconv.FormatUint(uint64(c.at)+1, 10))
	}
	if c.before > 0 {
		query.Set("before", strconv.Itoa(c.before))
	}
	return show(c, "/api/v1/entities/"+url.PathEscape(typ+"/"+id)+"?"+query.Encode(), func(e adminapi.EntityDetails, t *table) {
		t.name(typ + "/" + id)
		t.add("entity", e.Type+"/"+e.ID)
		t.add("shard", e.Shard)
		if e.Host == nil || e.Stored == nil || e.Reminders == nil || e.Stuck == nil || e.History == nil {
			t.add("host", cmp.Or(e.Node, "unknown: "+e.Why))
			t.add("state", "unknown: the node's answer lacks the details")
			return
		}
		if isUnknown(e) {
			t.add("state", "there is no such entity: it isn't running, and has stored nothing. Check the id, which is case-sensitive")
			for _, note := range e.Stuck.Notes {
				t.add("note", "stuck messages may be missing: "+note)
			}
			return
		}
		t.addHost(*e.Host)
		t.addStored(*e.Stored, e.Host.Actor != nil && e.Host.Actor.State != nil)
		t.addReminders(*e.Reminders)
		t.addStuck(*e.Stuck)
		t.addHistory(*e.History, e.Source != nil && e.Source.ShowsEvents)
	})
}

// isUnknown reports whether the entity doesn't appear to exist: all reads have succeeded, but have
// found no running actor, stored data, reminders or stuck messages. The dashboard's page Entity
// decides this in the same way.
func isUnknown(e adminapi.EntityDetails) bool {
	failed := cmp.Or(e.Host.Error, e.Stored.Error, e.History.Error, e.Reminders.Error) != ""
	return !failed && !e.Host.Runs && e.History.Highest == 0 && e.Stored.Seq == 0 && e.Reminders.Total == 0 && len(e.Stuck.Messages) == 0
}

func (t *table) addHost(h adminapi.EntityHost) {
	switch {
	case h.Error != "":
		t.add("host", cmp.Or(h.Node, "unknown")+": "+h.Error)
	case h.Actor != nil:
		t.add("host", fmt.Sprintf("%s, where it runs with %d messages waiting", h.Node, h.Actor.Waiting))
		t.addState("in memory", h.Actor.State, h.Actor.StateNotes)
		if h.Actor.StateError != "" {
			t.add("in memory", "unknown: "+h.Actor.StateError)
		}
	case h.Node != "":
		t.add("host", "it doesn't run; its shard is on "+h.Node)
	default:
		t.add("host", "it doesn't run, and its shard has no host")
	}
}

func (t *table) addStored(s adminapi.EntityState, showsItself bool) {
	switch {
	case s.Error != "":
		t.add("state", "unknown: "+s.Error)
	case s.Deleted:
		t.add("state", fmt.Sprintf("deleted, as of event %d", s.Seq))
	case s.Seq > 0:
		t.add("after event", s.Seq)
		t.addState("state", s.State, s.Notes)
	case !showsItself:
		t.add("state", "nothing is stored under this id; if the type isn't persistent, an Inspect method shows its state")
	}
}

// maxStateLine is the maximum length, in bytes, at which an entity's JSON state is printed on one
// line. A longer state is indented.
const maxStateLine = 100

func (t *table) addState(name string, state json.RawMessage, notes []string) {
	text := bytes.NewBuffer(state)
	if len(state) > maxStateLine {
		text = new(bytes.Buffer)
		_ = json.Indent(text, state, "", "  ") // can't fail, because state is valid JSON
	}
	for line := range strings.Lines(text.String()) {
		t.add(name, strings.TrimSuffix(line, "\n"))
		name = ""
	}
	for _, note := range notes {
		t.add("note", note)
	}
}

func (t *table) addReminders(all adminapi.EntityReminders) {
	t.add()
	switch {
	case all.Error != "":
		t.add("the reminders can't be read: " + all.Error)
	case all.Total == 0:
		t.add("no reminders")
	default:
		t.add("REMINDER", "DUE", "REPEATS", "")
	}
	for _, r := range all.Reminders {
		note := ""
		if r.Failures > 0 {
			note = fmt.Sprintf("%d deliveries have failed; the next is at %s", r.Failures, timeText(&r.Attempt))
		}
		t.add(r.Name, timeText(&r.Due), cmp.Or(seconds(r.EverySeconds), strings.TrimSpace(r.Cron+" "+r.Zone), "no"), note)
	}
	if more := all.Total - len(all.Reminders); more > 0 {
		t.add(fmt.Sprintf("%d more reminders are due later", more))
	}
}

func (t *table) addStuck(all adminapi.EntityMessages) {
	t.add()
	if len(all.Messages) > 0 {
		t.add("STUCK MESSAGE", "TIME", "FROM", "TO", "CAUSE")
	} else if len(all.Notes) == 0 {
		t.add("no stuck messages")
	}
	for _, m := range all.Messages {
		t.add(m.Command, timeText(&m.Time), m.From, m.To, causeOf(adminapi.StuckReceiver{Cause: m.Cause}))
	}
	for _, note := range all.Notes {
		t.add("stuck messages may be missing: " + note)
	}
}

func (t *table) addHistory(all adminapi.EntityHistory, shown bool) {
	// The row for the state already explains why there are no events.
	if !shown || all.Highest == 0 && all.Error == "" {
		return
	}
	t.add()
	if all.Deleted > 0 {
		t.add(fmt.Sprintf("the events up to %d are deleted", all.Deleted))
	}
	if len(all.Events) > 0 {
		t.addEvents(all.Events)
	}
	if all.Error != "" {
		t.add("the history is incomplete: " + all.Error)
	}
	if all.Earlier > 0 {
		t.add(fmt.Sprintf("there are earlier events: -before %d", all.Earlier))
	}
}

// entityCommand returns the command line that shows an entity.
func entityCommand(typ, id string) string {
	name := typ + "/" + id
	switch {
	case printable(name) != name:
		name = quoted(entityRef(typ, id))
	case strings.ContainsFunc(name, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("/-_.", r)
	}):
		name = quoted(name)
	}
	return "troupe entity show " + name
}
