package main

import (
	"fmt"
	"net/url"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

func (t *table) addProjections(all ...adminapi.Projection) {
	t.add("PROJECTION", "NODE", "OFFSET", "BEHIND", "HANDLED", "SKIPPED", "")
	for _, p := range all {
		note := p.Trouble
		switch {
		case p.Paused && !p.Stopped:
			note = "paused"
		case note == "" && p.Missed > 0:
			note = "events were deleted before it had read them; see the log"
		}
		t.add(p.Name, p.Node, p.Offset, seconds(p.BehindSeconds), p.Handled, p.Skipped, note)
	}
	for _, p := range all {
		if p.FailingID != "" && !p.Temporary {
			t.add(fmt.Sprintf("to skip the failing event: troupe projection skip %s %s %d -member %s", quoted(p.Name), quoted(p.FailingID), p.FailingSeq, p.Node))
		}
	}
}

func projectionList(c *call, _ []string) error {
	return show(c, "/api/v1/projections", func(all adminapi.Projections, t *table) {
		t.addProjections(all.Projections...)
		t.addUnasked(all.Unasked)
	})
}

func projectionPause(c *call, args []string) error {
	return c.changeProjection(args[0], url.Values{"operation": {"Pause"}})
}

func projectionResume(c *call, args []string) error {
	return c.changeProjection(args[0], url.Values{"operation": {"Resume"}})
}

func projectionRewind(c *call, args []string) error {
	if !c.yes {
		return usage("%s would handle all events after %s again. First empty its target, or make sure that handling an event twice is safe. If you mean it, add -yes", args[0], args[1])
	}
	return c.changeProjection(args[0], url.Values{"operation": {"Rewind"}, "after": args[1:]})
}

func projectionSkip(c *call, args []string) error {
	if !c.yes {
		return usage("%s would never handle event %s of %s. If you mean it, add -yes", args[0], args[2], args[1])
	}
	return c.changeProjection(args[0], url.Values{"operation": {"Skip"}, "id": {args[1]}, "seq": {args[2]}})
}

func (c *call) changeProjection(name string, form url.Values) error {
	return showChanged(c, "/api/v1/projections/"+url.PathEscape(name), form, func(p adminapi.Projection, t *table) { t.addProjections(p) })
}
