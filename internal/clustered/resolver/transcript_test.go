package resolver

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/transcript"
)

// TestTranscripts runs the scripts in testdata, with one resolver for each member. The commands:
//
//	cluster a b c strategy=keep-majority   the members, all Up, oldest first
//	partition a,b c                        only members of the same side can talk
//	break a c                              the link between two members fails
//	heal                                   all links work
//	store down                             the lease store refuses all requests
//	advance 5s                             time passes
//
// The output has each decision with its time, and the answers of the lease store.
func TestTranscripts(t *testing.T) {
	transcript.Run(t, "testdata/*.txt", func(t *testing.T) transcript.Handler {
		s := &script{t: t, now: scriptStart, nodes: map[string]*scriptNode{}}
		return s.handle
	})
}

var scriptStart = time.Unix(1000, 0)

type script struct {
	t         *testing.T
	now       time.Time
	names     []string
	nodes     map[string]*scriptNode
	broken    [][2]membership.Node
	holder    string // current holder of the lease
	storeDown bool
	out       strings.Builder
}

type scriptNode struct {
	resolver *Resolver
	removed  []membership.Node // the members that this node knows to be downed
}

func (s *script) handle(c transcript.Command) string {
	s.out.Reset()
	switch c.Name {
	case "cluster":
		strategy := map[string]downing.Strategy{
			"keep-majority": downing.KeepMajority{}, "keep-oldest": downing.KeepOldest{}, "static-quorum": downing.StaticQuorum{Size: 3}, "lease-majority": downing.LeaseMajority{},
		}[c.Named["strategy"]]
		require.NotNil(s.t, strategy, "unknown strategy")
		s.names = c.Args
		for _, name := range s.names {
			s.nodes[name] = &scriptNode{resolver: New(strategy)}
		}
	case "partition":
		for i, side := range c.Args {
			for a := range strings.SplitSeq(side, ",") {
				for b := range strings.FieldsSeq(strings.ReplaceAll(strings.Join(c.Args[i+1:], " "), ",", " ")) {
					s.breakLink(a, b)
				}
			}
		}
	case "break":
		s.breakLink(c.Args[0], c.Args[1])
	case "heal":
		s.broken = nil
	case "store":
		s.storeDown = c.Args[0] == "down"
	case "advance":
		d, err := time.ParseDuration(c.Args[0])
		require.NoError(s.t, err)
		for end := s.now.Add(d); s.now.Before(end); {
			s.now = s.now.Add(100 * time.Millisecond)
			s.step()
		}
	default:
		s.t.Fatalf("unknown command %q", c.Name)
	}
	s.step()
	return s.out.String()
}

func (s *script) breakLink(a, b string) {
	s.broken = append(s.broken, [2]membership.Node{node(a), node(b)}, [2]membership.Node{node(b), node(a)})
}

// view returns what a node sees: the members, oldest first, that it doesn't know to be downed.
func (s *script) view(name string) membership.View {
	removed := s.nodes[name].removed
	var members []membership.Member
	for i, n := range s.names {
		if !slices.Contains(removed, node(n)) {
			members = append(members, membership.Member{Node: node(n), Status: membership.Up, UpNumber: uint64(i + 1)})
		}
	}
	broken := slices.DeleteFunc(slices.Clone(s.broken), func(p [2]membership.Node) bool {
		return slices.Contains(removed, p[0]) || slices.Contains(removed, p[1])
	})
	return membership.ViewOf(membership.Assemble(7, members, broken...), node(name))
}

func (s *script) step() {
	for _, name := range s.names {
		if n := s.nodes[name]; !slices.Contains(n.removed, node(name)) {
			s.carryOut(name, n.resolver.Step(s.now, s.view(name)))
		}
	}
}

func (s *script) carryOut(name string, d downing.Decision) {
	if d.Verdict == downing.Nothing {
		return
	}
	fmt.Fprintf(&s.out, "%v %s: %v\n", s.now.Sub(scriptStart), name, strings.ReplaceAll(d.String(), ":2551", ""))
	switch d.Verdict {
	case downing.FreeLease:
		s.holder = ""
	case downing.AskLease:
		s.carryOut(name, s.nodes[name].resolver.Answer(s.now, s.view(name), s.acquire(name)))
	default:
		for _, other := range s.names { // gossip spreads the decision over the links that work
			n := s.nodes[other]
			if !slices.Contains(s.broken, [2]membership.Node{node(name), node(other)}) {
				n.removed = append(n.removed, d.Down...)
			}
		}
	}
}

func (s *script) acquire(name string) LeaseAnswer {
	switch {
	case s.storeDown:
		s.out.WriteString("store: no answer\n")
		return Refused
	case s.holder != "" && s.holder != name:
		fmt.Fprintf(&s.out, "store: held by %s\n", s.holder)
		return RefusedFor(node(s.holder).String())
	}
	s.holder = name
	fmt.Fprintf(&s.out, "store: granted to %s\n", name)
	return Granted
}
