package doctor

import (
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
)

// downingRules check the downing configuration, which decides which members survive a network
// partition.
var downingRules = []rule{
	{"downing-off", true, "set cluster.downing to keepMajority, or watch for unreachable members and down them: troupe cluster down",
		func(f *facts) string {
			if _, off := f.config.Downing.(downing.Off); off && f.work.remembered == nil {
				return "cluster.downing is off, so an unreachable member stays: nobody can join or leave, and what ran on it starts nowhere else"
			}
			return ""
		}},
	{"remembered-without-downing", true, "set cluster.downing to keepMajority", func(f *facts) string {
		if _, off := f.config.Downing.(downing.Off); !off || f.work.remembered == nil {
			return ""
		}
		return "cluster.downing is off, so remembered entities aren't restarted when their node crashes, until somebody downs it: " +
			strings.Join(f.work.remembered, ", ")
	}},
	{"two-members", false, "add a third member, or set cluster.downing to leaseMajority", func(f *facts) string {
		s, ok := f.config.Downing.(downing.KeepMajority)
		if !ok || f.voters(s.Role) != 2 {
			return ""
		}
		return "two members decide by majority: if the one with the lower address crashes, the other stops, too"
	}},
	{"quorum-small", true, "set cluster.downing.staticQuorum.size to more than half of the largest number of members", quorum(func(size, members int) string {
		if size*2 > members {
			return ""
		}
		return fmt.Sprintf("a static quorum of %d is at most half of %d members: both sides of a partition could reach the quorum, so all members stop if one stays unreachable", size, members)
	})},
	{"quorum-missing", false, "start more nodes, or lower cluster.downing.staticQuorum.size on all of them", quorum(func(size, members int) string {
		if members >= size {
			return ""
		}
		return fmt.Sprintf("there are %d members, and the static quorum is %d: if one becomes unreachable, all stop", members, size)
	})},
	{"quorum-tight", false, "start more nodes than cluster.downing.staticQuorum.size", quorum(func(size, members int) string {
		if members != size || size == 1 {
			return ""
		}
		return fmt.Sprintf("the static quorum is %d, and there are no more members: if one crashes, all stop", size)
	})},
	{"downing-role", true, "correct the role in cluster.downing, or give the role to more than half of the nodes", func(f *facts) string {
		if _, role, _ := f.downing(); role != "" && f.joined() && f.voters(role) == 0 {
			return fmt.Sprintf("only members with the role %q decide who survives, and there are none: if a member becomes unreachable, all stop",
				role)
		}
		return ""
	}},
	{"down-all", false, "set cluster.downing to keepMajority, so that the majority keeps running; use all only if one failure should stop the whole cluster", func(f *facts) string {
		if _, all := f.config.Downing.(downing.All); all && f.voters("") > 1 {
			return "cluster.downing is all: if one member becomes unreachable, all stop"
		}
		return ""
	}},
	{"oldest-alone", false, "turn cluster.downing.keepOldest.evenIfAlone off, or set cluster.downing to keepMajority", func(f *facts) string {
		if s, ok := f.config.Downing.(downing.KeepOldest); ok && s.EvenIfAlone && f.voters(s.Role) > 2 {
			return "cluster.downing is keepOldest with evenIfAlone: if the oldest member crashes or is cut off, all others stop"
		}
		return ""
	}},
	{"stable-after-short", true, "leave stableAfter in cluster.downing at its default, which suits the size of the cluster", func(f *facts) string {
		s, _, t := f.downing()
		own := downing.Timing{}.OrDefaults(f.voters("")).StableAfter
		if _, off := s.(downing.Off); off || t.StableAfter >= own {
			return ""
		}
		return fmt.Sprintf("stableAfter is %v, and %d members need %v: the sides of a partition may decide before they know all of it, "+
			"and both carry on or both stop", t.StableAfter, f.voters(""), own)
	}},
	{"unstable-for-never", false, "leave unstableFor in cluster.downing at its default", func(f *facts) string {
		if s, _, t := f.downing(); t.UnstableFor < 0 {
			if _, off := s.(downing.Off); !off {
				return "unstableFor is negative: while a link keeps breaking and recovering, nothing is decided"
			}
		}
		return ""
	}},
	{"lease-store", false, "follow the advice in the finding, before the store refuses renewals", func(f *facts) string {
		return f.work.leaseWarning
	}},
	{"lease-long", false, "set cluster.lease.ttl to less than a minute; the default is 30 s", func(f *facts) string {
		if _, ok := f.config.Downing.(downing.LeaseMajority); ok && f.config.Lease.TTL > time.Minute {
			return fmt.Sprintf("the lease has a TTL of %v: if a node dies while it holds the lease, a partition within that time stops all members", f.config.Lease.TTL)
		}
		return ""
	}},
}

// quorum returns a rule check that calls check with the quorum size and the number of members that
// count towards it. The rule applies only if the node has joined a cluster and uses StaticQuorum
// downing.
func quorum(check func(size, members int) string) func(*facts) string {
	return func(f *facts) string {
		if s, ok := f.config.Downing.(downing.StaticQuorum); ok && f.joined() {
			return check(s.Size, f.voters(s.Role))
		}
		return ""
	}
}
