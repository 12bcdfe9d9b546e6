package core

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
	"github.com/troupe-go/troupe/internal/testing/transcript"
)

// TestHandOffTranscripts runs the scripts in testdata/handoff. Each begins with the regions a, b and c,
// registered with a coordinator on a, and with shard 0 on b. After each command, messages are delivered
// in order until none is left. The commands:
//
//	move SHARD NODE     an operator moves a shard
//	leave NODE          the node begins to leave
//	want NODE SHARD     a message for the shard waits on the node
//	stopped NODE SHARD  the entities of the shard have stopped
//	stuck NODE SHARD    an entity of the shard doesn't stop
//	cut NODE            messages to and from the node are lost
//	heal NODE           they arrive again
//	restart             the coordinator starts over in a new term
//	advance DURATION    time passes, and all tick once
func TestHandOffTranscripts(t *testing.T) {
	transcript.Run(t, "testdata/handoff/*.txt", func(t *testing.T) transcript.Handler { return newStage(t).execute })
}

// stage is a coordinator and three regions, with the messages between them.
type stage struct {
	t           *testing.T
	now         time.Time
	members     []membership.Member
	regions     []*Region
	coordinator *Coordinator
	terms       uint64
	cut         map[Node]bool
	queue       []inFlight
	out         strings.Builder
}

type inFlight struct {
	sender string
	from   Node
	Send
}

func newStage(t *testing.T) *stage {
	s := &stage{t: t, now: time.Unix(1000, 0), members: three(), cut: map[Node]bool{}}
	for _, m := range s.members {
		r := NewRegion(RegionSettings{Self: m.Node, Shards: 2, Retry: 2 * time.Second, Refresh: time.Hour})
		r.Members(s.now, s.rosterOf(m.Node))
		s.regions = append(s.regions, r)
	}
	for _, line := range []string{"restart", "advance 5s", "want b 0", "move 0 b", "stopped a 0", "advance 1s"} {
		words := strings.Fields(line)
		s.execute(transcript.Command{Name: words[0], Args: words[1:]})
	}
	require.Len(t, s.region("b").Hosted(), 1)
	return s
}

func (s *stage) rosterOf(n Node) *roster.Roster {
	r := roster.New("", n)
	r.Update(s.now, s.members)
	return r
}

func nameOf(n Node) string { return n.Addr[:1] }

func (s *stage) region(name string) *Region {
	i := slices.IndexFunc(s.regions, func(r *Region) bool { return nameOf(r.Self) == name })
	require.GreaterOrEqual(s.t, i, 0, "no node %q", name)
	return s.regions[i]
}

func (s *stage) shard(text string) uint32 {
	n, err := strconv.ParseUint(text, 10, 32)
	require.NoError(s.t, err)
	return uint32(n)
}

func (s *stage) execute(c transcript.Command) string {
	s.out.Reset()
	switch c.Name {
	case "move":
		require.NoError(s.t, s.coordinator.Move(s.now, s.shard(c.Args[0]), s.region(c.Args[1]).Self))
	case "leave":
		s.region(c.Args[0]).Leave(s.now)
	case "want":
		s.region(c.Args[0]).Want(s.now, s.shard(c.Args[1]))
	case "stopped":
		s.region(c.Args[0]).ShardStopped(s.now, s.shard(c.Args[1]))
	case "stuck":
		r, shard := s.region(c.Args[0]), s.shard(c.Args[1])
		r.ShardStuck(Grant{Shard: shard, Epoch: r.hosted[shard].epoch})
	case "cut", "heal":
		s.cut[s.region(c.Args[0]).Self] = c.Name == "cut"
	case "restart":
		s.startCoordinator()
	case "advance":
		d, err := time.ParseDuration(c.Args[0])
		require.NoError(s.t, err)
		s.now = s.now.Add(d)
		s.coordinator.Tick(s.now)
		for _, r := range s.regions {
			r.Tick(s.now)
		}
	default:
		s.t.Fatalf("unknown command %q", c.Name)
	}
	for s.collect(); len(s.queue) > 0; s.collect() {
		next := s.queue[0]
		s.queue = s.queue[1:]
		s.deliver(next)
	}
	return s.out.String()
}

func (s *stage) startCoordinator() {
	var count uint64
	s.terms++
	if s.coordinator != nil {
		count = s.coordinator.LastCount()
	}
	self := s.members[0].Node
	members := s.rosterOf(self)
	s.coordinator = NewCoordinator(s.now, CoordinatorSettings{
		Self: self, Term: term(s.terms), Shards: 2, Margin: 3 * time.Second, Retry: 2 * time.Second,
		RebalanceEvery: time.Hour, HoldMax: 8 * time.Second, HandOffsMin: 16, Count: count,
	}, members, nil)
	s.coordinator.Members(s.now, members, nil)
}

// collect queues the messages that the cores send, and prints their other effects.
func (s *stage) collect() {
	s.take("coordinator", s.coordinator.Self, s.coordinator.Take())
	for _, r := range s.regions {
		s.take(nameOf(r.Self), r.Self, r.Take())
	}
}

func (s *stage) take(who string, at Node, effects []Effect) {
	for _, e := range effects {
		switch e := e.(type) {
		case Send:
			s.queue = append(s.queue, inFlight{who, at, e})
		case Probe:
			s.coordinator.Found(e.Node)
			s.take(who, at, s.coordinator.Take())
		default:
			fmt.Fprintf(&s.out, "  %s: %s\n", who, describe(e))
		}
	}
}

func (s *stage) deliver(m inFlight) {
	_, forCoordinator := headerOf(m.Msg)
	receiver := nameOf(m.To)
	if forCoordinator {
		receiver = "coordinator"
	}
	fmt.Fprintf(&s.out, "%s -> %s: %s", m.sender, receiver, describe(m.Msg))
	switch {
	case m.from != m.To && (s.cut[m.from] || s.cut[m.To]):
		s.out.WriteString(" (lost)")
	case forCoordinator:
		s.coordinator.Receive(s.now, m.Msg)
	default:
		s.region(receiver).Receive(s.now, m.Msg)
	}
	s.out.WriteString("\n")
}

// describe returns the type of a message or an effect, and the fields that matter for a hand-off.
func describe(v any) string {
	grant := func(shard uint32, e actor.Epoch) string { return fmt.Sprintf(" shard=%d epoch=%d", shard, e.Count) }
	flag := func(name string, set bool) string {
		if set {
			return " " + name
		}
		return ""
	}
	text := strings.TrimPrefix(fmt.Sprintf("%T", v), "core.")
	switch v := v.(type) {
	case Register:
		text += flag("leaving", v.Leaving)
		for _, h := range v.Hosted {
			text += grant(h.Shard, h.Epoch) + flag("stopping", h.Stopping)
		}
	case Homes:
		for _, h := range v.Homes {
			text += grant(h.Shard, h.Epoch) + " at=" + nameOf(h.Node)
		}
	case GetHomes:
		text += fmt.Sprint(" shards=", v.Shards)
	case BeginHandOff:
		text += fmt.Sprintf(" id=%d owner=%s shards=%v", v.ID, nameOf(v.Owner), v.Shards)
	case LastSent:
		text += fmt.Sprint(" id=", v.HandOff)
	case Held:
		text += fmt.Sprintf(" id=%d region=%s", v.HandOff, nameOf(v.Region))
	case HandOff:
		text += grant(v.Grant.Shard, v.Grant.Epoch) + flag("must", v.Must)
	case HostShard:
		text += grant(v.Grant.Shard, v.Grant.Epoch)
	case Started:
		text += grant(v.Grant.Shard, v.Grant.Epoch)
	case Stopped:
		text += grant(v.Grant.Shard, v.Grant.Epoch)
	case Kept:
		text += grant(v.Grant.Shard, v.Grant.Epoch)
	case StartShard:
		text += grant(v.Grant.Shard, v.Grant.Epoch)
	case StopShard:
		text += fmt.Sprint(" shard=", v.Shard, flag("now", v.Now))
	case ResumeShard:
		text += fmt.Sprint(" shard=", v.Shard)
	case Hold:
		text += fmt.Sprint(" shard=", v.Shard)
	case Open:
		text += fmt.Sprintf(" shard=%d to=%s", v.Shard, nameOf(v.Node))
	case Note:
		text += fmt.Sprintf(" %q", v.Text)
	}
	return text
}
