package main

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

func shardList(c *call, _ []string) error {
	return show(c, "/api/v1/shards", func(all adminapi.Regions, t *table) {
		t.add("TYPE", "SHARDS HERE", "ENTITIES HERE", "WAITING", "FAILED", "COORDINATOR")
		t.more("ACTIVATED", "PASSIVATED", "SHARDS STARTED", "STOPPED", "STUCK")
		for _, x := range all.Types {
			t.add(x.Type, x.Shards, x.Entities, x.Waiting, x.Failed, x.Coordinator)
			t.more(x.Activated, x.Passivated, x.ShardsStarted, x.ShardsStopped, x.ShardsStuck)
		}
	})
}

func shardShow(c *call, args []string) error {
	return show(c, "/api/v1/shards/"+url.PathEscape(args[0]), func(s adminapi.Allocation, t *table) {
		t.add("NODE", "SHARDS", "ENTITIES", "")
		t.more("WHICH")
		for _, h := range s.Nodes {
			entities, note := "unknown", ""
			if h.Entities != nil {
				entities = strconv.Itoa(*h.Entities)
			}
			if h.Node == s.Coordinator {
				note = "coordinator"
				if !s.Active {
					note = "coordinator, waits for other nodes"
				}
			}
			t.add(h.Node, len(h.Shards), entities, note)
			t.more(ranges(h.Shards))
		}
	})
}

// shardWhy lists the shards of each node, grouped by the reason for their placement.
func shardWhy(c *call, args []string) error {
	return show(c, "/api/v1/shards/"+url.PathEscape(args[0]), func(s adminapi.Allocation, t *table) {
		t.add("NODE", "SHARDS", "WHY")
		for _, h := range s.Nodes {
			groups := map[string][]int{}
			for i, shard := range h.Shards {
				why := "unknown"
				if i < len(h.Why) {
					why = h.Why[i]
				}
				groups[why] = append(groups[why], shard)
			}
			for _, why := range slices.Sorted(maps.Keys(groups)) {
				t.add(h.Node, ranges(groups[why]), why)
			}
		}
	})
}

// shardBackups lists the shards of each node, grouped by their holder, or by the reason why they have
// no copy.
func shardBackups(c *call, args []string) error {
	return show(c, "/api/v1/shards/"+url.PathEscape(args[0]), func(s adminapi.Allocation, t *table) {
		t.add("NODE", "SHARDS", "COPY")
		for _, h := range s.Nodes {
			groups := map[string][]int{}
			for i, shard := range h.Shards {
				text := describeCopy(h, i)
				groups[text] = append(groups[text], shard)
			}
			for _, text := range slices.Sorted(maps.Keys(groups)) {
				t.add(h.Node, ranges(groups[text]), text)
			}
		}
	})
}

// describeCopy describes the copy of the shard h.Shards[i].
func describeCopy(h adminapi.ShardHost, i int) string {
	switch {
	case h.Entities == nil:
		return "unknown: the node didn't answer"
	case i >= len(h.Backups):
		return "none: the type has no backups (sharding.backups)"
	case h.Backups[i].Holder == "":
		return "none: " + h.Backups[i].Status
	}
	return "on " + h.Backups[i].Holder
}

// ranges formats ascending numbers, collapsing consecutive ones into ranges, as in "1-3, 7".
func ranges(all []int) string {
	var texts []string
	for i := 0; i < len(all); i++ {
		first := all[i]
		for i+1 < len(all) && all[i+1] == all[i]+1 {
			i++
		}
		text := strconv.Itoa(first)
		if all[i] > first {
			text += "-" + strconv.Itoa(all[i])
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}

func shardDrain(c *call, args []string) error {
	return change(c, http.MethodPut, "/api/v1/shards/"+url.PathEscape(args[0]), url.Values{"operation": {"Drain"}})
}

func shardResume(c *call, args []string) error {
	return change(c, http.MethodPut, "/api/v1/shards/"+url.PathEscape(args[0]), url.Values{"operation": {"Resume"}})
}

func shardLocate(c *call, args []string) error {
	return show(c, "/api/v1/entities/"+url.PathEscape(args[0])+"/"+url.PathEscape(args[1])+"?include=place", func(p adminapi.Entity, t *table) {
		t.add("shard", p.Shard)
		t.add("node", p.Node)
		t.add("why", p.Why)
	})
}

func shardAsk(c *call, args []string) error {
	return c.askActor("/api/v1/entities/"+url.PathEscape(args[0])+"/"+url.PathEscape(args[1]), args[2:])
}

func shardMove(c *call, args []string) error {
	return change(c, http.MethodPut, "/api/v1/shards/"+url.PathEscape(args[0]), url.Values{"operation": {"Move"}, "shard": {args[1]}, "to": {args[2]}})
}

func shardStop(c *call, args []string) error {
	if !c.yes {
		return usage("entity %s of %s would stop, and the messages in its mailbox would be lost. If you mean it, add -yes", args[1], args[0])
	}
	return change(c, http.MethodPut, "/api/v1/entities/"+url.PathEscape(args[0])+"/"+url.PathEscape(args[1]), url.Values{"operation": {"Stop"}})
}

func shardBusiest(c *call, _ []string) error {
	return show(c, "/api/v1/busiest", func(b adminapi.Busiest, t *table) {
		list := func(loads []adminapi.Load) {
			t.add("TYPE", "SHARD", "ENTITY", "HANDLED/S", "WAITING")
			for _, l := range loads {
				t.add(l.Type, l.Shard, cmp.Or(l.ID, "all of the shard"), fmt.Sprintf("%.1f", l.PerSecond), l.Waiting)
				if l.Path != "" && !slices.Contains(t.names, l.Path) {
					t.name(l.Path)
				}
			}
		}
		list(slices.Concat(b.Entities, b.Shards))
		if len(b.Backlogs) > 0 {
			t.add("")
			t.add("The entities with the most waiting messages:")
			list(b.Backlogs)
		}
		t.add(onlyOneNode)
	})
}
