package proof

import (
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
)

var start = time.Unix(1000, 0)

// node returns a node whose place on the ring follows the alphabet.
func node(name rune) membership.Node {
	return membership.Node{Addr: string(name) + ":1", UID: uint64(name)}
}

// bench is a fixture around the Tally of node a.
type bench struct {
	*Tally
	proven  string
	sent    []Send
	check   Check // the most recent Check
	refuted []Refuted
}

func newBench(monitoredBy int, members string) *bench {
	n := &bench{Tally: New(Settings{Self: node('a'), MonitoredBy: monitoredBy, RepeatEvery: time.Second})}
	n.see(members)
	return n
}

func (n *bench) step(at time.Duration, in Input) {
	n.sent = nil
	for _, e := range n.Step(start.Add(at), in) {
		switch e := e.(type) {
		case Proven:
			n.proven += e.Node.Addr[:1]
		case Check:
			n.check = e
		case Refuted:
			n.refuted = append(n.refuted, e)
		case Send:
			n.sent = append(n.sent, e)
		}
	}
}

// see gives the tally a view. In members, "b+" is joining and "b-" is Down.
func (n *bench) see(members string) {
	statuses := map[string]membership.Status{"": membership.Up, "+": membership.Joining, "-": membership.Down}
	var all []membership.Member
	for word := range strings.FieldsSeq(members) {
		all = append(all, membership.Member{Node: node(rune(word[0])), Status: statuses[word[1:]]})
	}
	n.step(0, ViewChanged{membership.ViewOf(membership.Assemble(1, all), n.Self)})
}

// notices delivers notices such as "bc": the lifeline of b to c has ended.
func (n *bench) notices(list string) {
	for word := range strings.FieldsSeq(list) {
		from, subject := node(rune(word[0])), node(rune(word[1]))
		if from == n.Self {
			n.step(0, LifelineEnded{subject})
			continue
		}
		n.step(0, Notice{From: from, Subject: subject})
	}
}

func TestProofNeedsAllRemainingMonitors(t *testing.T) {
	for _, c := range []struct {
		title                    string
		monitoredBy              int
		members, notices, proven string
	}{
		{"all monitors", 9, "a b c d", "ad bd cd", "d"},
		{"one monitor is silent", 9, "a b c d", "ad bd", ""},
		{"a repeated notice counts once", 9, "a b c d", "ad bd bd", ""},
		{"the only other member", 9, "a b", "ab", "b"},
		{"joining and downed monitors aren't awaited", 9, "a b+ c- d", "ad", "d"},
		{"a joining monitor alone proves nothing", 1, "a b+ c", "bc", ""},
		{"only the predecessors on the ring monitor", 2, "a b c d e", "ce de", "e"},
		{"other members can't stand in for a monitor", 2, "a b c d e", "ae be de", ""},
		{"two processes end together", 9, "a b c d e", "ad bd cd ae be ce", "de"},
		{"a monitor is excused only by its own proof", 9, "a b c d e", "ad bd cd ae", ""},
		{"nobody proves the death of this node", 9, "a b c", "ba ca", ""},
		{"a stranger is ignored", 9, "a b", "zb", ""},
	} {
		t.Run(c.title, func(t *testing.T) {
			n := newBench(c.monitoredBy, c.members)
			n.notices(c.notices)
			require.Equal(t, c.proven, n.proven)
			require.Len(t, n.Dead(), len(c.proven))
		})
	}
}

func TestTheMonitorsAreThoseOfTheFirstNotice(t *testing.T) {
	n := newBench(2, "a b c d e")
	n.notices("de")
	require.Empty(t, n.proven)
	n.see("a b d e")
	require.Equal(t, "e", n.proven, "b has become a monitor too late for a lifeline")
}

func TestNoticesAreRepeatedUntilTheRemoval(t *testing.T) {
	n := newBench(9, "a b c")
	n.notices("ac")
	want := []Send{{node('b'), Notice{From: node('a'), Subject: node('c'), Serial: 1}}}
	require.Equal(t, want, n.sent)
	require.Equal(t, start.Add(time.Second), n.Next())
	n.step(time.Second, Tick{})
	require.Equal(t, want, n.sent)
	n.see("a b")
	n.step(2*time.Second, Tick{})
	require.Empty(t, n.sent)
	require.Zero(t, n.Next())
	require.Empty(t, n.subjects)
}

func TestTheDecidingNodeSharesItsProof(t *testing.T) {
	n := newBench(9, "a b c d-")
	n.step(0, Notice{From: node('d'), Subject: node('c'), Proven: true})
	n.step(0, Notice{From: node('b'), Subject: node('z'), Proven: true})
	require.Empty(t, n.proven, "neither from a downed member, nor about a stranger")
	n.step(0, Notice{From: node('b'), Subject: node('c'), Proven: true})
	require.Equal(t, "c", n.proven)
	n.step(0, Downing{n.Dead()})
	require.Equal(t, []Send{{node('b'), Notice{From: node('a'), Subject: node('c'), Proven: true}}}, n.sent)
}

func TestAnAnswerRefutesEarlierNotices(t *testing.T) {
	n := newBench(9, "a b c")
	n.notices("bc")
	n.step(0, Answered(n.check))
	n.notices("bc ac")
	require.Empty(t, n.proven, "b has only repeated its notice")
	n.step(0, Answered(n.check))
	require.Equal(t, []Refuted{{node('c'), false}, {node('c'), true}}, n.refuted)
	n.step(time.Second, Tick{})
	require.Empty(t, n.sent)
	require.Zero(t, n.Next())

	n.notices("ac")
	require.EqualValues(t, 2, n.sent[0].Notice.Serial)
	n.step(0, Notice{From: node('b'), Subject: node('c'), Serial: 2})
	require.Equal(t, "c", n.proven, "the new lifelines have closed too")
	n.see("a b")
	require.Empty(t, n.serials)
}

func TestOnlyAnAnswerAfterTheLastNoticeRevokesAProof(t *testing.T) {
	for members, dead := range map[string]int{"a b c": 0, "a b c-": 1} {
		n := newBench(9, "a b c")
		n.notices("ac")
		early := n.check
		n.notices("bc")
		n.step(time.Second, Answered(early))
		require.Len(t, n.Dead(), 1, "the heartbeat was sent before the last notice")
		n.see(members)
		n.step(time.Second, Answered(n.check))
		require.Len(t, n.Dead(), dead, members)
	}
}

func TestANoticeKeepsItsWireFormat(t *testing.T) {
	numbered, err := Notice{From: node('a'), Subject: node('b'), Serial: 3}.AppendWire(codec.Scope{}, nil)
	require.NoError(t, err)
	require.Equal(t, "0c03613a310000000000000061"+"0c03623a310000000000000062"+"000301", hex.EncodeToString(numbered))
	encoded, err := Notice{From: node('a'), Subject: node('b'), Proven: true}.AppendWire(codec.Scope{}, nil)
	require.NoError(t, err)
	require.Equal(t, "0c03613a310000000000000061"+"0c03623a310000000000000062"+"010001", hex.EncodeToString(encoded))
}

func TestATruncatedNoticeIsRefused(t *testing.T) {
	const fromBAboutC = "0c03623a310000000000000062" + "0c03633a310000000000000063"
	for ending, isComplete := range map[string]bool{"0001": false, "01": false, "000101": true, "010001": true} {
		encoded, err := hex.DecodeString(fromBAboutC + ending)
		require.NoError(t, err)
		require.Equal(t, isComplete, new(Notice).DecodeWire(codec.Scope{}, encoded) == nil, ending)
	}
}

func FuzzNotice(f *testing.F) {
	seed, _ := Notice{From: node('a'), Subject: node('b')}.AppendWire(codec.Scope{}, nil)
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		var notice, again Notice
		if notice.DecodeWire(codec.Scope{}, data) != nil {
			return
		}
		encoded, err := notice.AppendWire(codec.Scope{}, nil)
		require.NoError(t, err)
		require.NoError(t, again.DecodeWire(codec.Scope{}, encoded))
		require.Equal(t, notice, again)
	})
}
