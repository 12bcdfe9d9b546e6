package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/directory"
)

// workRules judge what the node does at the moment.
var workRules = []rule{
	{"runs-twice", true, "look for the alarm in the log, which names both nodes", func(f *facts) string {
		if f.work.duplicates == 0 {
			return ""
		}
		return fmt.Sprintf("singletons or shards ran on two nodes at once, %d times since the start", f.work.duplicates)
	}},
	{"actors-blocked", true, "troupe slowturns shows where they are. Bound the calls that they make, or use actor.Go", func(f *facts) string {
		shown := f.work.blocked[:min(len(f.work.blocked), 3)]
		if len(shown) == 0 {
			return ""
		}
		text := fmt.Sprintf("actors have been busy with a single message for more than %v: %s", blockedAfter, strings.Join(shown, ", "))
		if more := len(f.work.blocked) - len(shown); more > 0 {
			text += fmt.Sprintf(" and %d more", more)
		}
		return text
	}},
	{"entities-wait", false, "troupe shard show says where the shards are; the log says why an entity doesn't start", func(f *facts) string {
		return nonZero("messages wait for entities", f.work.waiting)
	}},
	{"shards-stuck", false, "find the entity that doesn't return: the log has its stack", func(f *facts) string {
		return nonZero("shards could not be stopped", f.work.stuck)
	}},
	{"role-missing", true, "start a node with the role, or correct the role", func(f *facts) string {
		var all []string
		for _, name := range slices.Sorted(maps.Keys(f.work.roles)) {
			if role := f.work.roles[name]; role != "" && f.voters(role) == 0 {
				all = append(all, fmt.Sprintf("%s (%s)", strings.TrimPrefix(name, "sharding-"), role))
			}
		}
		if all == nil {
			return ""
		}
		return "no member has the role that these need, so they run nowhere: " + strings.Join(all, ", ")
	}},
	{"receptionist-missing", false, directory.UnreplicatedCure, func(f *facts) string {
		if f.work.unreplicated == "" {
			return ""
		}
		return fmt.Sprintf("topics and services of this node, such as %.100q, don't reach other nodes", f.work.unreplicated)
	}},
	{"mailboxes-unlimited", false, "set GOMEMLIMIT, or MailboxBytes in actor.Config", func(f *facts) string {
		if !f.work.unbounded || isLoopback(f.self.Addr) {
			return ""
		}
		return "other machines send to this node, and nothing limits what waits in its mailboxes: one slow actor can fill the memory"
	}},
	{"mailboxes-full", false, "troupe actor list shows which actors are behind", func(f *facts) string {
		if f.work.mailboxDrops == 0 {
			return ""
		}
		return fmt.Sprintf("%d messages were lost since the start because mailboxes were full", f.work.mailboxDrops)
	}},
}

// nonZero lists the entity types with a figure above zero.
func nonZero(what string, byType map[string]int) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(byType)) {
		if n := byType[name]; n > 0 {
			all = append(all, fmt.Sprintf("%s (%d)", name, n))
		}
	}
	if all == nil {
		return ""
	}
	return what + ": " + strings.Join(all, ", ")
}
