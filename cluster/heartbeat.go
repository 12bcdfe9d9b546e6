package cluster

import (
	"cmp"
	"time"

	"github.com/troupe-go/troupe/internal/gossip"
)

// Heartbeat configures the failure detector. The zero value finds a crash after about
// four seconds.
type Heartbeat struct {
	// Every is the time between two heartbeats to a node. Default 500 ms. A higher
	// value finds crashes later, a lower one costs more traffic.
	Every time.Duration
	// AcceptablePause is how much longer than usual a node may be silent before it counts as
	// unreachable. Default 3 s. Raising it delays the detection of crashes by the same amount;
	// lowering it risks mistaking a pause of a process or the network for a crash. A monitor whose
	// own timers run late tolerates up to four times this pause.
	AcceptablePause time.Duration
	// Threshold is the level of suspicion (phi) at which a node counts as unreachable.
	// Default 8: one false alarm in a hundred million, judging by the heartbeat intervals
	// so far. 12 suits noisy machines.
	Threshold float64
	// ReapEvery is the time between two checks for silent nodes. Default 100 ms. A higher
	// value delays the detection of crashes by up to as much.
	ReapEvery time.Duration
	// FirstAnswer is how long a new node may take to answer its first heartbeat before
	// its silence starts to count. Default 750 ms.
	FirstAnswer time.Duration
	// Fixed replaces the adaptive detector with a plain timeout: a node is unreachable
	// after a silence of one heartbeat interval plus AcceptablePause. Threshold is then ignored.
	// Default false.
	Fixed bool
	// MonitoredBy is how many members monitor each member. Default 9. A higher value
	// costs more traffic; with a lower one, fewer members notice a partition.
	MonitoredBy int
}

func (h Heartbeat) withDefaults() Heartbeat {
	h.Every = cmp.Or(h.Every, 500*time.Millisecond)
	h.AcceptablePause = cmp.Or(h.AcceptablePause, 3*time.Second)
	h.Threshold = cmp.Or(h.Threshold, 8)
	h.ReapEvery = cmp.Or(h.ReapEvery, 100*time.Millisecond)
	h.FirstAnswer = cmp.Or(h.FirstAnswer, 750*time.Millisecond)
	h.MonitoredBy = cmp.Or(h.MonitoredBy, gossip.MonitoredBy)
	return h
}

// silence returns how long the failure detector takes to mark a silent node as unreachable. That is
// one heartbeat interval and the acceptable pause, plus another interval for phi to reach the
// threshold, plus the time until the next check.
func (h Heartbeat) silence() time.Duration { return 2*h.Every + h.AcceptablePause + h.ReapEvery }
