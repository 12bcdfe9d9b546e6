package simtest

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"time"
)

// Swarm configures the latencies, limits and random faults of a world. [DrawSwarm] enables each
// kind of fault with probability one half, and chooses its intensity on a logarithmic scale,
// because runs that omit some kinds entirely find more bugs than runs with a little of everything.
// The HTML report of a failing seed shows its Swarm. Durations are in virtual time.
type Swarm struct {
	// LatencyBase is the minimum latency between two nodes, and LatencyTail is the mean of an
	// exponentially distributed delay that is added to it.
	LatencyBase, LatencyTail time.Duration
	// Stall is the probability that a transmission takes an extra 0.2 to 1.6 s. Split is the
	// probability that the bytes of a write arrive in two pieces.
	Stall, Split float64
	// Rate is the bandwidth from one node to another, in bytes per second, which their connections
	// share equally. Zero means no limit. [DrawSwarm] leaves Rate, Connections, MemoryLimit,
	// MailboxMax and MessageMax at zero; [Swarm.WithOverload] sets them.
	Rate int
	// Connections is the value of remote.Config.Connections for [Clustered] processes that don't
	// set their own. Each process reads it when it starts.
	Connections int
	// MemoryLimit is the simulated GOMEMLIMIT of each process, in bytes. Each process reads it when
	// it starts. Zero means no limit.
	MemoryLimit int64
	// MailboxMax and MessageMax are limits that your program has to apply itself. Pass MailboxMax
	// to actor.Bounded for its actors, and size its payloads with [Swarm.MessageSize], which
	// returns up to MessageMax bytes. Zero means unbounded mailboxes and empty payloads,
	// respectively.
	MailboxMax, MessageMax int
	// ProofOfDeath is the probability that a [Clustered] process starts with
	// cluster.Config.ProofOfDeath enabled. Proxied is the probability that a new node is
	// [BehindProxy]. [DrawSwarm] leaves both at zero, like Reject and ProxyEnd;
	// [Swarm.WithFailover] sets all four.
	ProofOfDeath, Proxied float64
	// Patience is the longest time for which TCP waits for an acknowledgement before the connection
	// fails. Retransmit is the longest time that a connection takes to resume after a cut link is
	// restored.
	Patience, Retransmit time.Duration
	// TurnMax is the longest random delay before a runnable task, such as an actor's turn, starts
	// to run.
	TurnMax time.Duration
	// SkewMax is the largest offset of a process's wall clock from the true time. The offset is
	// constant for the life of the process.
	SkewMax time.Duration
	// DiskLatency scales the random round-trip time to the database, which is at least half of this
	// value, and 1.5 times this value on average.
	DiskLatency time.Duration
	// DiskSlow is the probability that a database call takes up to 2 s longer. DiskDoubt is the
	// probability that a write is left in doubt. DiskBreak is the probability, for each event, that
	// a read of the journal is aborted.
	DiskSlow, DiskDoubt, DiskBreak float64
	// DiskLate is the longest delay after which a write that is in doubt may still take effect.
	// Zero means 3 s.
	DiskLate time.Duration
	// Stale is the probability that one of Troupe's protocol messages (membership, heartbeats,
	// singletons, sharding) is delivered a second time, up to StaleMax later, possibly after a
	// hand-over or the death of its sender. With a quarter of that probability, only the late copy
	// is delivered. TCP itself never does this. Stale affects only processes that start while it is
	// set.
	Stale    float64
	StaleMax time.Duration
	// RequestLost, AnswerLost and RequestLate are the probabilities of three faults in each call to
	// a [Service] and each attempt of a [Client]: the request never arrives; it is handled but the
	// reply is lost; or it is handled only after the caller's timeout.
	RequestLost, AnswerLost, RequestLate float64

	// The remaining fields configure the faults that World.Chaos injects. An interval of zero
	// disables that kind of fault.

	// Crash is the mean interval between crashes of a process or of its whole machine. A new
	// process starts at the same address up to RestartMax later.
	Crash, RestartMax time.Duration
	// Leave is the mean interval between graceful stops of a random cluster node, which is then
	// restarted.
	Leave time.Duration
	// Pause is the mean interval between faults that freeze a process for up to PauseMax.
	Pause, PauseMax time.Duration
	// Sever is the mean interval between faults that break the connections between two nodes.
	// Linger is the longest extra delay with which bytes in flight on a broken connection may still
	// arrive, even after a new connection is in use.
	Sever, Linger time.Duration
	// Partition, OneWay, Partial and Swizzle are the mean intervals between four kinds of network
	// cut, each of which lasts up to CutMax. Partition splits the nodes into two groups. OneWay
	// blocks only one direction between two groups. Partial cuts random individual links. Swizzle
	// cuts the links between two groups one by one, and restores them in another order.
	Partition, OneWay, Partial, Swizzle, CutMax time.Duration
	// CutAtChange is the mean interval between partitions that begin just as a member joins,
	// becomes Up or leaves, so that the two sides disagree about its status. Each lasts up to
	// CutMax. [DrawSwarm] leaves it at zero.
	CutAtChange time.Duration
	// Clog is the mean interval between faults in which a link holds back all bytes for a while,
	// and then delivers them together.
	Clog time.Duration
	// Refuse is the mean interval between faults in which one node temporarily refuses new
	// connections from another.
	Refuse time.Duration
	// Reject is the mean interval between faults in which a firewall rejects a node's traffic, and
	// ProxyEnd the mean interval between crashes of a node's proxy. Each fault lasts up to CutMax;
	// see [World.Reject] and [World.KillProxy].
	Reject, ProxyEnd time.Duration
	// Outage is the mean interval between database outages, each of which lasts up to OutageMax.
	Outage, OutageMax time.Duration
	// ServiceOutage is the mean interval between faults in which a [Service] refuses all requests
	// for up to OutageMax.
	ServiceOutage time.Duration
	// Burst is the mean interval between message floods that fill a node's memory for up to
	// BurstMax; see [World.Burst]. It has no effect without MemoryLimit.
	Burst, BurstMax time.Duration
}

// calm returns the default settings of a world: low latencies and no faults.
func calm() Swarm {
	return Swarm{
		LatencyBase: 200 * time.Microsecond, LatencyTail: 100 * time.Microsecond,
		Patience: 20 * time.Second, Retransmit: time.Second,
		TurnMax: 20 * time.Microsecond, DiskLatency: 500 * time.Microsecond,
	}
}

// DrawSwarm returns random latency and fault settings, drawn from r. The intervals between faults
// suit a run that lasts a few minutes of virtual time.
func DrawSwarm(r *rand.Rand) Swarm {
	s := calm()
	s.LatencyBase = logUniform(r, 50*time.Microsecond, 5*time.Millisecond)
	s.LatencyTail = logUniform(r, 50*time.Microsecond, 20*time.Millisecond)
	s.TurnMax = logUniform(r, 2*time.Microsecond, 500*time.Microsecond)
	s.Patience = logUniform(r, 6*time.Second, 40*time.Second)
	s.Retransmit = logUniform(r, 50*time.Millisecond, 3*time.Second)
	s.DiskLatency = logUniform(r, 100*time.Microsecond, 10*time.Millisecond)
	s.CutMax = logUniform(r, 2*time.Second, 40*time.Second)
	s.RestartMax = logUniform(r, 100*time.Millisecond, 40*time.Second)
	s.PauseMax = logUniform(r, 500*time.Millisecond, 30*time.Second)
	s.OutageMax = logUniform(r, time.Second, 20*time.Second)
	for _, chance := range []*float64{&s.Stall, &s.Split, &s.DiskSlow, &s.DiskDoubt, &s.DiskBreak} {
		if on, p := r.IntN(2) == 0, logUniformF(r, 1e-4, 3e-2); on {
			*chance = p
		}
	}
	if on, d := r.IntN(2) == 0, logUniform(r, time.Millisecond, 500*time.Millisecond); on {
		s.SkewMax = d
	}
	for _, every := range []*time.Duration{&s.Crash, &s.Leave, &s.Pause, &s.Sever, &s.Partition, &s.OneWay,
		&s.Partial, &s.Swizzle, &s.Clog, &s.Refuse, &s.Outage} {
		if on, d := r.IntN(2) == 0, logUniform(r, 4*time.Second, 2*time.Minute); on {
			*every = d
		}
	}
	s.drawLate()
	return s
}

// drawLate chooses the settings for late messages and writes, lost requests and service outages. It
// seeds its own generator from fields of s, so that it consumes no numbers of the caller's
// generator, which would change the behaviour of saved seeds.
func (s *Swarm) drawLate() {
	r := rand.New(rand.NewPCG(uint64(s.LatencyTail), uint64(s.RestartMax)))
	if on, p := r.IntN(2) == 0, logUniformF(r, 1e-3, 1e-1); on {
		s.Stale = p
	}
	s.StaleMax = logUniform(r, time.Second, 2*time.Minute)
	if on, d := r.IntN(2) == 0, logUniform(r, 100*time.Millisecond, 20*time.Second); on {
		s.Linger = d
	}
	if on, d := r.IntN(2) == 0, logUniform(r, 3*time.Second, time.Minute); on {
		s.DiskLate = d
	}
	for _, chance := range []*float64{&s.RequestLost, &s.AnswerLost, &s.RequestLate} {
		if on, p := r.IntN(2) == 0, logUniformF(r, 5e-3, 1e-1); on {
			*chance = p
		}
	}
	if on, d := r.IntN(2) == 0, logUniform(r, 4*time.Second, time.Minute); on {
		s.ServiceOutage = d
	}
}

func logUniform(r *rand.Rand, lo, hi time.Duration) time.Duration {
	return time.Duration(logUniformF(r, float64(lo), float64(hi)))
}

func logUniformF(r *rand.Rand, lo, hi float64) float64 {
	return math.Exp(math.Log(lo) + r.Float64()*(math.Log(hi)-math.Log(lo)))
}

func (s *Swarm) skew(r *rand.Rand) time.Duration {
	if s.SkewMax <= 0 {
		return 0
	}
	return time.Duration(r.Int64N(int64(2*s.SkewMax))) - s.SkewMax
}

// String returns the configuration as one line of JSON, durations in
// nanoseconds.
func (s Swarm) String() string {
	b, err := json.Marshal(s)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// OnlyCrashes returns s without the faults that can hide a living process from the
// others. Crashes, graceful stops and faults of the database and of services remain.
func (s Swarm) OnlyCrashes() Swarm {
	return s.without([]string{"Pause", "Sever", "Partition", "OneWay", "Partial", "Swizzle", "CutAtChange", "Clog", "Refuse", "Reject", "ProxyEnd", "Stall"})
}

// quiet returns s with its latencies and limits but without its faults.
func (s Swarm) quiet() Swarm {
	q := calm()
	q.LatencyBase, q.LatencyTail, q.TurnMax, q.DiskLatency = s.LatencyBase, s.LatencyTail, s.TurnMax, s.DiskLatency
	q.Retransmit, q.SkewMax = s.Retransmit, s.SkewMax
	q.Connections, q.MemoryLimit, q.MailboxMax, q.MessageMax = s.Connections, s.MemoryLimit, s.MailboxMax, s.MessageMax
	q.ProofOfDeath, q.Proxied = s.ProofOfDeath, s.Proxied
	return q
}
