package main

import (
	"fmt"
	"net/url"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

func (t *table) addFeeds(all ...adminapi.Feed) {
	t.add("FEED", "NODE", "PARTITION", "LAG", "BUFFERED", "")
	var hints []string
	for _, f := range all {
		if len(f.Partitions) == 0 {
			t.add(f.Name, f.Node, "none", 0, 0, "")
		}
		if f.Broker != "" {
			hints = append(hints, fmt.Sprintf("%s on %s can't use its broker: %s", f.Name, f.Node, f.Broker))
		}
		for _, p := range f.Partitions {
			note := p.Trouble
			if p.Stopped {
				note = "stopped: " + note
				hints = append(hints, fmt.Sprintf("to try again: troupe feed resume %s %s", f.Name, quoted(p.Partition)))
			}
			if p.Offset != nil && !p.Temporary {
				hints = append(hints, fmt.Sprintf("to give the record up: troupe feed skip %s %s %d", f.Name, quoted(p.Partition), *p.Offset))
			}
			t.add(f.Name, f.Node, p.Partition, p.Lag, p.Buffered, note)
		}
	}
	for _, hint := range hints {
		t.add(hint)
	}
}

func feedList(c *call, _ []string) error {
	return show(c, "/api/v1/feeds", func(all adminapi.Feeds, t *table) {
		t.addFeeds(all.Feeds...)
		t.addUnasked(all.Unasked)
	})
}

func feedResume(c *call, args []string) error {
	return c.changeFeed(args[0], url.Values{"operation": {"Resume"}, "partition": {args[1]}})
}

func feedSkip(c *call, args []string) error {
	if !c.yes {
		return usage("%s would never handle offset %s of %s. If you mean it, add -yes", args[0], args[2], args[1])
	}
	return c.changeFeed(args[0], url.Values{"operation": {"Skip"}, "partition": {args[1]}, "offset": {args[2]}})
}

// changeFeed applies the operation in form to the named feed, and prints the resulting state of the
// feed's partitions on the node that performed it.
func (c *call) changeFeed(name string, form url.Values) error {
	return showChanged(c, "/api/v1/feeds/"+url.PathEscape(name), form, func(f adminapi.Feed, t *table) { t.addFeeds(f) })
}
