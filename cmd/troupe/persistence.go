package main

import (
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

func persistenceList(c *call, args []string) error {
	prefix := append(args, "")[0]
	return show(c, "/api/v1/persistence"+c.page("prefix", prefix), func(all adminapi.PersistenceIDs, t *table) {
		for _, id := range all.IDs {
			t.add(id)
			t.name(id)
		}
		t.addNext(all.Next)
	})
}

func persistenceEvents(c *call, args []string) error {
	query := url.Values{"limit": {strconv.Itoa(c.limit)}}
	if c.from > 0 {
		query.Set("from", strconv.Itoa(c.from))
	}
	err := showEvents(c, args[0], query)
	// Any text can be a persistence id, so interpret the argument as an entity's path only if the
	// journal has no such id.
	if typ, id, ok := adminapi.ParseEntityName(args[0]); ok && isNotFound(err) && typ+"/"+id != args[0] {
		return showEvents(c, typ+"/"+id, query)
	}
	return err
}

func (t *table) addEvents(all []adminapi.StoredEvent) {
	t.add("SEQ", "TIME", "TYPE", "EVENT")
	for _, e := range all {
		event := string(e.Event)
		if e.EventError != "" {
			event = fmt.Sprintf("%d bytes: %s", e.Bytes, e.EventError)
		}
		t.add(e.Seq, timeText(e.Time), e.Name, event)
	}
}

func showEvents(c *call, id string, query url.Values) error {
	return show(c, "/api/v1/persistence/"+url.PathEscape(id)+"?"+query.Encode(), func(all adminapi.StoredEvents, t *table) {
		t.addEvents(all.Events)
		if all.Next > 0 {
			t.add(fmt.Sprintf("there are more, up to %d: -from %d", all.Highest, all.Next))
		}
		if all.Error != "" {
			t.add("the rest can't be read: " + all.Error)
		}
	})
}

func persistenceVerify(c *call, args []string) error {
	all, body, err := read[adminapi.JournalProblems](c, "/api/v1/persistence-problems"+c.page("prefix", append(args, "")[0]))
	if err != nil {
		return err
	}
	err = display(c, all, body, func(all adminapi.JournalProblems, t *table) {
		if len(all.Problems) == 0 {
			t.add("nothing is wrong")
			return
		}
		t.add("ID", "EVENT", "PROBLEM", "WHAT TO DO")
		for _, p := range all.Problems {
			t.add(p.ID, p.Seq, p.Kind+": "+p.Error, p.Cure)
		}
		if all.More {
			t.add("there are more")
		}
	})
	if len(all.Problems) > 0 {
		return failedCheck(err, "there are problems in the journal")
	}
	return err
}

func timeText(at *time.Time) string {
	if at == nil {
		return ""
	}
	return at.Format(time.RFC3339)
}

func leaseList(c *call, _ []string) error {
	return show(c, "/api/v1/leases", func(all adminapi.Leases, t *table) {
		t.add("LEASE", "HELD", "UNTIL", "TOKEN", "HELD BY")
		for _, l := range all.Leases {
			t.add(l.Name, yes(l.Held), timeText(l.Until), l.Token, l.HeldBy)
		}
	})
}
