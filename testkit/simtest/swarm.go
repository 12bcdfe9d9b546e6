package simtest

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"time"
)

// Swarm has the faults of one seed. Each family of faults is on with probability one
// half, and its strength is drawn on a logarithmic scale: worlds that leave out whole
// families find more bugs than worlds with a little of everything. The page of a failing
// seed shows it. Durations are in virtual time.
type Swarm struct {
	// LatencyBase and LatencyTail: a message between nodes takes the base
	// and an exponential tail with that mean. Stall is the chance that it
	// takes 0.2 to 1.6 s more, Split the chance that bytes arrive in two pieces.
	LatencyBase, LatencyTail time.Duration
	Stall, Split             float64
	// Rate is how many bytes a second a link from one node to another takes; its
	// connections share it evenly. 0: no limit. Only [Swarm.WithOverload] draws it, and the next four fields.
	Rate int
	// Connections is remote.Config.Connections of the [Clustered] processes that start while it is set, unless their
	// programs choose a number.
	Connections int
	// MemoryLimit is what GOMEMLIMIT is to a real process, in bytes, for the processes that start while it is set.
	// 0: no limit.
	MemoryLimit int64
	// MailboxMax and MessageMax are for the program: pass MailboxMax as actor.Bounded to its actors, and give its
	// messages payloads of [Swarm.MessageSize]. 0: no bound, and no payload.
	MailboxMax, MessageMax int
	// ProofOfDeath is the chance that a [Clustered] process starts with cluster.Config.ProofOfDeath, and Proxied the chance
	// that a new node is [BehindProxy]. Only [Swarm.WithFailover] draws them, and Reject and ProxyEnd.
	ProofOfDeath, Proxied float64
	// Patience: the longest time until a kernel gives up on a peer that doesn't
	// acknowledge. Retransmit: the longest time until a connection notices that a cut is
	// over.
	Patience, Retransmit time.Duration
	// TurnMax: a task that is ready to run waits up to this long for a processor.
	TurnMax time.Duration
	// SkewMax: the clock of a process is off by up to this much, for its whole life.
	SkewMax time.Duration
	// DiskLatency is the mean of half a round trip to the database, DiskSlow the chance
	// that a round trip takes up to 2 s more, DiskDoubt the chance that a write's outcome
	// stays unknown, DiskBreak the chance that a read breaks off.
	DiskLatency                    time.Duration
	DiskSlow, DiskDoubt, DiskBreak float64
	// DiskLate: a write in doubt may take effect up to this much later. 0: 3 s.
	DiskLate time.Duration
	// Stale is the chance that a message of the protocols (membership, heartbeats,
	// singletons, sharding) is delivered again up to StaleMax later, in another term or
	// after its sender has gone. With a quarter of that chance it is delivered only then.
	// TCP never does that. It affects only processes that start while it is set.
	Stale    float64
	StaleMax time.Duration
	// RequestLost, AnswerLost and RequestLate are chances for each call to a [Service] and each
	// attempt of a [Client]: that the request never arrives, that it is handled and its answer
	// never arrives, and that it is handled only after the caller's timeout.
	RequestLost, AnswerLost, RequestLate float64

	// The rest are mean times between two faults of a family; zero means never.

	// Crash: a process dies, alone or with its machine, and a new one starts up to
	// RestartMax later at the same address.
	Crash, RestartMax time.Duration
	// Leave: a cluster node stops gracefully, and is launched again.
	Leave time.Duration
	// Pause: a process is frozen for up to PauseMax.
	Pause, PauseMax time.Duration
	// Sever: a connection breaks in the middle. Linger: the bytes in flight on it may
	// still arrive up to this much later, when newer connections have long been in use.
	Sever, Linger time.Duration
	// Partition: the nodes split into two groups; OneWay: the other group can't hear one
	// group; Partial: single links are cut; Swizzle: the links of some nodes are cut one
	// by one and restored in another order. Each lasts for up to CutMax.
	Partition, OneWay, Partial, Swizzle, CutMax time.Duration
	// Clog: a link holds back all bytes for some time, and then delivers them at once.
	Clog time.Duration
	// Refuse: for some time, a node refuses new connections from another one.
	Refuse time.Duration
	// Reject: a firewall rejects the traffic of a node; ProxyEnd: the proxy of a node is dead. Each lasts for up to
	// CutMax; see [World.Reject] and [World.KillProxy].
	Reject, ProxyEnd time.Duration
	// Outage: the database is unavailable for up to OutageMax.
	Outage, OutageMax time.Duration
	// ServiceOutage: a [Service] refuses all requests for up to OutageMax.
	ServiceOutage time.Duration
	// Burst: a flood fills the memory of a node for up to BurstMax; see [World.Burst]. It needs MemoryLimit.
	Burst, BurstMax time.Duration
}

// calm is a world without faults.
func calm() Swarm {
	return Swarm{
		LatencyBase: 200 * time.Microsecond, LatencyTail: 100 * time.Microsecond,
		Patience: 20 * time.Second, Retransmit: time.Second,
		TurnMax: 20 * time.Microsecond, DiskLatency: 500 * time.Microsecond,
	}
}

// DrawSwarm draws a configuration from r, with times between faults that suit a run of
// minutes.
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

// drawLate draws the faults that delay things. It derives its random numbers from those
// already drawn, so the rest of a seed stays as it was before these faults existed.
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
	return s.without([]string{"Pause", "Sever", "Partition", "OneWay", "Partial", "Swizzle", "Clog", "Refuse", "Reject", "ProxyEnd", "Stall"})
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
