package membership

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
)

// One downing strategy, in two spellings, and as builds before release 0.2 write it.
var (
	todaysText = []Setting{{"cluster.downing", "keep-majority(stable-after=8s unstable-for=0s)"}}
	olderText  = []Setting{{"cluster.downing", "keep-majority(stable-after=8s unstable-for=6s)"}}
	quotedText = []Setting{{"cluster.downing", `keep-majority(role="" stable-after=8s unstable-for=0s)`}}
)

// scripted is a core whose peers the test plays.
type scripted struct {
	*Core
	now time.Time
}

func startScripted(t *testing.T, self Node, seeds ...string) *scripted {
	core, err := New(Config{Self: self, Cluster: "shop", Seeds: seeds, Settings: todaysText, ListenFor: -1, Rand: rand.New(rand.NewPCG(1, 2))})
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

func TestAMemberAnswersInTheJoiningNodesWords(t *testing.T) {
	member := startScripted(t, node("a"), addrOf("a"))
	acks := sentAfter[InitJoinAck](member, Received{InitJoin{From: node("b"), Cluster: "shop", Settings: olderText}})
	require.Equal(t, []InitJoinAck{{From: node("a"), Cluster: "shop", Settings: olderText}}, acks)

	other := []Setting{{"cluster.downing", `keep-majority(role="db" stable-after=0s unstable-for=0s)`}}
	acks = sentAfter[InitJoinAck](member, Received{InitJoin{From: node("b"), Cluster: "shop", Settings: other}})
	require.Len(t, acks, 1)
	require.Equal(t, todaysText, acks[0].Settings)
	require.Equal(t, "setting cluster.downing is "+todaysText[0].Value+" in the cluster, "+other[0].Value+" on the joining node", acks[0].Clash)
}

func TestAJoiningNodeAsksAgainInTheMembersWords(t *testing.T) {
	refusal := func(settingConflict string) Input {
		return Received{InitJoinAck{node("a"), "shop", settingConflict, olderText}}
	}
	begin := func(t *testing.T) *scripted {
		joining := startScripted(t, node("b"), addrOf("a"))
		require.Empty(t, sentAfter[Join](joining, refusal("setting cluster.downing is this in the cluster, that on the joining node")))
		asked := sentAfter[InitJoin](joining, Tick{})
		require.Len(t, asked, 1)
		require.Equal(t, olderText, asked[0].Settings)
		return joining
	}
	t.Run("and joins", func(t *testing.T) {
		require.Len(t, sentAfter[Join](begin(t), refusal("")), 1)
	})
	t.Run("and ends at the next objection", func(t *testing.T) {
		joining := begin(t)
		require.Empty(t, sentAfter[Join](joining, refusal("setting shop.format is missing on the joining node")))
		require.True(t, joining.Ended())
	})
}

func TestPreReleaseBuildsAreRefusedAsSuch(t *testing.T) {
	member := startScripted(t, node("a"), addrOf("a"))
	acks := sentAfter[InitJoinAck](member, Received{InitJoin{From: node("b"), Cluster: "shop", Settings: quotedText}})
	require.Len(t, acks, 1)
	require.Contains(t, acks[0].Clash, "the joining node runs a pre-release build")

	joining := startScripted(t, node("b"), addrOf("a"))
	effects := joining.Step(joining.now, Received{InitJoinAck{node("a"), "shop", "setting cluster.downing is different", quotedText}})
	require.Contains(t, effects, Shutdown{Reason: Incompatible, Detail: addrOf("a") + " says: " + preRelease(quotedText, todaysText)})
	require.Contains(t, preRelease(quotedText, todaysText), "the cluster runs a pre-release build")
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
	require.Contains(t, otherProtocol("a"), Shutdown{Reason: Incompatible, Detail: "seed " + addrOf("a") + " speaks protocol 7"})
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
	clash := func(s Setting) string {
		return sentAfter[InitJoinAck](member, Received{InitJoin{From: node("b"), Cluster: "shop", Settings: []Setting{s}}})[0].Clash
	}
	member.Step(member.now, AddSetting{Setting{"a", "former"}})
	member.Step(member.now, AddSetting{Setting{"a", "east"}})
	require.Empty(t, clash(Setting{"a", "east"}))
	require.Equal(t, "setting a is east in the cluster, west on the joining node", clash(Setting{"a", "west"}))

	for i := range maxSettings {
		member.Step(member.now, AddSetting{Setting{strconv.Itoa(i), "east"}})
	}
	require.NotEmpty(t, clash(Setting{"0", "west"}))
	require.Empty(t, clash(Setting{strconv.Itoa(maxSettings - 1), "west"}), "other nodes would refuse a message with more settings")
}
