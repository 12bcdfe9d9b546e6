package gossip

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
)

// One downing strategy in two spellings.
var (
	defaultText  = []membership.Setting{{Key: "cluster.downing", Value: "keep-majority(stable-after=8s unstable-for=0s)"}}
	explicitText = []membership.Setting{{Key: "cluster.downing", Value: "keep-majority(stable-after=8s unstable-for=6s)"}}
)

// scripted is a core whose peers are played by the test.
type scripted struct {
	*Core
	now time.Time
}

func startScripted(t *testing.T, self membership.Node, seeds ...string) *scripted {
	core, err := New(membership.Config{Self: self, Cluster: "shop", Seeds: seeds, Settings: defaultText, ListenFor: -1, Rand: rand.New(rand.NewPCG(1, 2))})
	require.NoError(t, err)
	s := &scripted{core, time.Unix(1000, 0)}
	s.Step(s.now, Start{})
	return s
}

// sentAfter steps the core a second later, and returns the messages of type M that it sends.
func sentAfter[M Message](s *scripted, in Input) (sent []M) {
	s.now = s.now.Add(time.Second)
	for _, e := range s.Step(s.now, in) {
		if send, ok := e.(Send); ok {
			if m, ok := send.Message.(M); ok {
				sent = append(sent, m)
			}
		}
	}
	return sent
}

func TestTheSpellingOfAStrategyIsNoConflict(t *testing.T) {
	member := startScripted(t, node("a"), addrOf("a"))
	acks := sentAfter[InitJoinAck](member, Received{InitJoin{From: node("b"), Cluster: "shop", Settings: explicitText}})
	require.Equal(t, []InitJoinAck{{From: node("a"), Cluster: "shop", Settings: defaultText}}, acks)

	joining := startScripted(t, node("b"), addrOf("a"))
	require.Len(t, sentAfter[Join](joining, Received{InitJoinAck{node("a"), "shop", "", explicitText}}), 1)

	other := []membership.Setting{{Key: "cluster.downing", Value: "keep-majority(role=db stable-after=0s unstable-for=0s)"}}
	acks = sentAfter[InitJoinAck](member, Received{InitJoin{From: node("b"), Cluster: "shop", Settings: other}})
	require.Len(t, acks, 1)
	require.Equal(t, "setting cluster.downing is "+defaultText[0].Value+" in the cluster, "+other[0].Value+" on the joining node", acks[0].Clash)
}

func TestJoiningEndsOnceAllSeedsHaveAnotherProtocol(t *testing.T) {
	joining := startScripted(t, node("x"), addrOf("a"), addrOf("b"), addrOf("x"))
	otherProtocol := func(name string) []Effect {
		return joining.Step(joining.now, NoAnswer{Addr: addrOf(name), Why: "speaks protocol 7", OtherProtocol: true})
	}
	otherProtocol("a")
	otherProtocol("no-seed")
	require.Contains(t, joining.JoinPending(), addrOf("a")+" speaks protocol 7")
	joining.Step(joining.now, NoAnswer{Addr: addrOf("a"), Why: "refuses the connection", Refused: true}) // it is being replaced
	otherProtocol("b")
	require.False(t, joining.Ended())
	require.Contains(t, otherProtocol("a"), Shutdown{Reason: membership.Incompatible, Detail: "seed " + addrOf("a") + " speaks protocol 7"})
}

func TestFieldsOfALaterReleaseAreSkipped(t *testing.T) {
	reg := registry(t)
	for _, m := range samples(t) {
		switch full := m.(type) { // a later field follows the optional fields
		case Welcome:
			full.Age = time.Hour
			m = full
		case Invite:
			full.Size = 3
			m = full
		case MetOtherCluster:
			full.Why = "why"
			m = full
		}
		name, body, err := reg.Encode(codec.Scope{}, nil, m)
		require.NoError(t, err)
		got, err := reg.Decode(codec.Scope{}, name, append(body[:len(body):len(body)], "a new field"...))
		require.NoError(t, err, name)
		_, again, err := reg.Encode(codec.Scope{}, nil, got)
		require.NoError(t, err)
		require.Equal(t, body, again, name)
	}
}

func TestAnAddedSettingIsComparedWithinTheLimits(t *testing.T) {
	member := startScripted(t, node("a"), addrOf("a"))
	clash := func(s membership.Setting) string {
		return sentAfter[InitJoinAck](member, Received{InitJoin{From: node("b"), Cluster: "shop", Settings: []membership.Setting{s}}})[0].Clash
	}
	member.Step(member.now, AddSetting{membership.Setting{Key: "a", Value: "former"}})
	member.Step(member.now, AddSetting{membership.Setting{Key: "a", Value: "east"}})
	require.Empty(t, clash(membership.Setting{Key: "a", Value: "east"}))
	require.Equal(t, "setting a is east in the cluster, west on the joining node", clash(membership.Setting{Key: "a", Value: "west"}))

	for i := range maxSettings {
		member.Step(member.now, AddSetting{membership.Setting{Key: strconv.Itoa(i), Value: "east"}})
	}
	require.NotEmpty(t, clash(membership.Setting{Key: "0", Value: "west"}))
	require.Empty(t, clash(membership.Setting{Key: strconv.Itoa(maxSettings - 1), Value: "west"}), "other nodes would refuse a message with more settings")
}
