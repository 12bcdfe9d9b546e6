package doctor

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/ownaddr"
)

// pauseLong is the threshold above which the doctor reports Heartbeat.AcceptablePause as too long.
const pauseLong = 15 * time.Second

// discovers reports whether the node can find its cluster without seeds.
func (f *facts) discovers() bool {
	return f.config.Bootstrap != nil || f.config.Discovery == cluster.DiscoveryDatabase
}

// memberRules check the seed nodes, the failure detector's settings and how the members are
// deployed.
var memberRules = []rule{
	{"one-seed", false, "list at least two seeds in cluster.seeds, the same ones in the same order on all nodes", func(f *facts) string {
		if f.discovers() || len(f.config.Seeds) != 1 || f.voters("") < 2 {
			return ""
		}
		return fmt.Sprintf("%s is the only seed: while it is down, nobody can join", f.config.Seeds[0])
	}},
	{"seeds-gone", false, "update cluster.seeds to addresses of members", func(f *facts) string {
		if f.discovers() || len(f.config.Seeds) == 0 || !f.joined() ||
			slices.ContainsFunc(f.members, func(m membership.Member) bool { return slices.Contains(f.config.Seeds, m.Addr) }) {
			return ""
		}
		return fmt.Sprintf("no seed is a member (%s): new nodes can't join, and if the first seed starts alone, it forms a second cluster",
			strings.Join(f.config.Seeds, ", "))
	}},
	{"form-quorum", true, "leave cluster.membership.formQuorum at its default, or set it to more than half of the seeds", func(f *facts) string {
		n, seeds := f.config.Membership.FormQuorum, len(f.config.Seeds)
		if f.config.Discovery == cluster.DiscoveryDatabase || n <= 0 || seeds < 2 || n*2 > seeds {
			return ""
		}
		return fmt.Sprintf("formQuorum is %d of %d seeds: seeds that restart during a partition can form a second cluster", n, seeds)
	}},
	{"never-listens", false, "leave cluster.membership.listenFor at its default", func(f *facts) string {
		if f.config.Membership.ListenFor >= 0 || len(f.config.Seeds) < 2 {
			return ""
		}
		return "listenFor is negative: if all seeds restart at once, they form a second cluster beside the members that live"
	}},
	{"one-machine", false, "spread the nodes over machines", func(f *facts) string {
		members, hosts := f.members, map[string]bool{}
		for _, m := range members {
			hosts[hostOf(m.Addr)] = true
		}
		if len(members) < 3 || len(hosts) > 1 || hosts["localhost"] || ownaddr.IsLoopback(members[0].Addr) {
			return ""
		}
		return fmt.Sprintf("all %d members run on the machine %s: the cluster ends with it", len(members), hostOf(members[0].Addr))
	}},
	{"versions", false, "finish the update, or roll it back", func(f *facts) string {
		var all []string
		for _, m := range f.members {
			if m.AppVersion != "" {
				all = append(all, m.AppVersion)
			}
		}
		slices.Sort(all)
		all = slices.Compact(all)
		if len(all) < 3 {
			return ""
		}
		slices.SortStableFunc(all, membership.CompareVersions) // as text, 0.10 would come before 0.9
		return "three versions or more run at once: " + strings.Join(all, ", ")
	}},
	{"pause-short", false, "leave cluster.heartbeat.acceptablePause at its default of 3 s", func(f *facts) string {
		if p := f.config.Heartbeat.AcceptablePause; p < time.Second {
			return fmt.Sprintf("acceptablePause is %v: a short pause of a process or the network looks like a crash", p)
		}
		return ""
	}},
	{"pause-long", false, "lower cluster.heartbeat.acceptablePause", func(f *facts) string {
		if p := f.config.Heartbeat.AcceptablePause; p > pauseLong {
			return fmt.Sprintf("acceptablePause is %v: what ran on a node that crashes is gone for at least as long", p)
		}
		return ""
	}},
	{"phases-short", false, "raise system.shutdown.cluster-exiting.timeout, or lower stableAfter in cluster.downing",
		func(f *facts) string {
			s, _, t := f.downing()
			h := f.config.Heartbeat
			if _, off := s.(downing.Off); off || h.AcceptablePause > pauseLong {
				return ""
			}
			if gone := h.Every + h.AcceptablePause + t.StableAfter; gone > f.leaveTimeout {
				return fmt.Sprintf("a crashed member is declared dead after %v, and a node that leaves meanwhile waits %v for the others: "+
					"it exits before they have removed it, and is treated as crashed too", gone, f.leaveTimeout)
			}
			return ""
		}},
	{"heartbeats-rare", false, "lower cluster.heartbeat.every, or raise cluster.heartbeat.acceptablePause", func(f *facts) string {
		if h := f.config.Heartbeat; h.Every*2 > h.AcceptablePause {
			return fmt.Sprintf("heartbeats are sent every %v, and acceptablePause is %v: a node looks dead if a single one is late", h.Every,
				h.AcceptablePause)
		}
		return ""
	}},
	{"threshold-low", false, "leave cluster.heartbeat.threshold at its default of 8", func(f *facts) string {
		if h := f.config.Heartbeat; !h.Fixed && h.Threshold < 5 {
			return fmt.Sprintf("the failure detector's threshold is %v: nodes will often be mistaken for dead", h.Threshold)
		}
		return ""
	}},
	{"monitors-few", false, "leave cluster.heartbeat.monitoredBy at its default of 9", func(f *facts) string {
		if n := f.config.Heartbeat.MonitoredBy; n < 3 && f.voters("") > n+1 {
			return fmt.Sprintf("each member is monitored by %d others only: partitions may be noticed late or on one side", n)
		}
		return ""
	}},
}

func hostOf(addr string) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	return host
}
