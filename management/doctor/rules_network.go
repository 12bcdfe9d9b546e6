package doctor

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/clustered/lifeline"
	"github.com/troupe-go/troupe/internal/clustered/ownaddr"
)

// networkRules check the configuration of the connections between nodes.
var networkRules = []rule{
	{"plaintext", true, "remove -plaintext or cluster.remote.plaintext, unless a service mesh encrypts the traffic", func(f *facts) string {
		if !f.remote.Plaintext {
			return ""
		}
		return "traffic with other nodes that have chosen plaintext isn't encrypted"
	}},
	{"loopback", true, "set cluster.advertise to an address that the other machines reach", func(f *facts) string {
		if !ownaddr.IsLoopback(f.self.Addr) {
			return ""
		}
		for _, m := range f.members {
			if !ownaddr.IsLoopback(m.Addr) {
				return fmt.Sprintf("this node is known as %s, and %s is on another machine, which can't reach it there", f.self.Addr, m.Addr)
			}
		}
		return ""
	}},
	{"large-messages", false, "lower cluster.remote.largeMax, or raise GOMEMLIMIT", func(f *facts) string {
		if limit, large := f.remote.MemoryMax, int64(f.config.Remote.LargeMax); limit > 0 && 4*large > limit/2 {
			return fmt.Sprintf("four messages of largeMax, %s each, may arrive at a time, and the process has %s", size(large), size(limit))
		}
		return ""
	}},
	{"buffers", false, "lower cluster.remote.bufferMax, or raise GOMEMLIMIT", func(f *facts) string {
		each := int64(f.config.Remote.BufferMax + f.config.Remote.ControlBufferMax)
		others := int64(max(len(f.members)-1, 0))
		if limit := f.remote.MemoryMax; limit > 0 && each*others > limit/2 {
			return fmt.Sprintf("%s of messages may be queued for each of %d members, and the process has %s", size(each), others, size(limit))
		}
		return ""
	}},
	{"proof-indirect", false, "let the nodes run on Linux and reach each other directly, or accept the slower failover with -proof-of-death=false", func(f *facts) string {
		return listed("a proxy, address translation or the operating system prevents proof of death for these members", f.peersWithLifeline(lifeline.Indirect))
	}},
	{"proof-declined", false, "turn cluster.proofOfDeath on for all nodes or for none", func(f *facts) string {
		return listed("these members decline lifelines, so there can be no proof of their death", f.peersWithLifeline(lifeline.Declined))
	}},
}

// peersWithLifeline returns the addresses of the peers whose lifeline is in the given state, with
// details in parentheses where available.
func (f *facts) peersWithLifeline(state lifeline.State) (peers []string) {
	for _, r := range f.lifelines {
		switch {
		case r.State != state:
		case r.Detail == "":
			peers = append(peers, r.Addr)
		default:
			peers = append(peers, fmt.Sprintf("%s (%s)", r.Addr, r.Detail))
		}
	}
	return peers
}

func size(bytes int64) string { return fmt.Sprintf("%d MiB", bytes>>20) }
