package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
)

// confirming drives the confirmerState of the node a with the default times.
type confirming struct{ *confirmerState }

func newConfirming(strategy downing.Strategy, v membership.View) confirming {
	limits := pauseLimits{tick: 100 * time.Millisecond, harmless: 2475 * time.Millisecond, deadAfter: newContacts(nil, Config{Downing: strategy}).deadAfter}
	c := confirming{newConfirmerState(limits, quorumOf(strategy))}
	c.advance(time.Unix(1000, 0))
	c.setView(v)
	c.answer("bcde")
	return c
}

func (c confirming) pause(d time.Duration) { c.advance(c.clock.Add(d)) }

// answer lets the named peers answer a heartbeat that is sent now.
func (c confirming) answer(names string) {
	for _, name := range names {
		c.heard(nodeNamed(string(name)), c.now)
	}
}

// run lets time pass without a delay, while the named peers answer.
func (c confirming) run(d time.Duration, names string) {
	for range d / c.limits.tick {
		c.pause(c.limits.tick)
		c.answer(names)
		c.works()
	}
}

func (c confirming) works() bool { return c.workTime(c.peers) > 0 }

func TestWhoMustAnswerAfterAPause(t *testing.T) {
	const harmless, short, long = 2 * time.Second, 5 * time.Second, time.Minute
	for _, c := range []struct {
		title       string
		strategy    downing.Strategy
		pause       time.Duration
		answers     string
		unreachable []string // the observations that follow the pause
		works       bool
	}{
		{"a harmless pause needs no answer", downing.KeepMajority{}, harmless, "", nil, true},
		{"a short pause needs more than a minority", downing.KeepMajority{}, short, "b", nil, false},
		{"a short pause needs only a majority", downing.KeepMajority{}, short, "bc", nil, true},
		{"a long pause needs more than a majority", downing.KeepMajority{}, long, "bcd", nil, false},
		{"a long pause needs all peers", downing.KeepMajority{}, long, "bcde", nil, true},
		{"a majority does without an unreachable peer", downing.KeepMajority{}, long, "bcd", []string{"ae"}, true},
		{"a minority doesn't do without unreachable peers", downing.KeepMajority{}, long, "b", []string{"ac", "ad", "ae"}, false},
		{"the unreachable peer may have won the lease", downing.LeaseMajority{}, long, "bcd", []string{"ae"}, false},
		{"a static quorum may exceed the majority", &downing.StaticQuorum{Size: 4}, short, "bc", nil, false},
		{"nobody with the role has answered", downing.KeepMajority{Role: "core"}, short, "bcd", nil, false},
		{"an operator may have downed a silent node", downing.Off{}, short, "", []string{"ab", "ac", "ad", "ae"}, false},
		{"without downing, a dead peer doesn't block for ever", downing.Off{}, long, "bcd", []string{"ae"}, true},
	} {
		t.Run(c.title, func(t *testing.T) {
			s := newConfirming(c.strategy, viewOf("abcde"))
			s.pause(c.pause)
			s.answer(c.answers)
			s.setView(viewOf("abcde", c.unreachable...))
			require.Equal(t, c.works, s.works())
		})
	}
}

func TestKeepOldestNeedsTheAnswerOfTheOldest(t *testing.T) {
	v := membership.ViewOf(viewOf("eabcd").State, nodeNamed("a"))
	for _, answers := range []string{"bcd", "be"} {
		s := newConfirming(downing.KeepOldest{}, v)
		s.pause(5 * time.Second)
		s.answer(answers)
		require.Equal(t, strings.Contains(answers, "e"), s.works(), answers)
	}
}

func TestAnAnswerFromBeforeThePauseDoesNotCount(t *testing.T) {
	s := newConfirming(downing.KeepMajority{}, viewOf("ab"))
	s.run(time.Second, "")
	sent := s.clock
	s.pause(time.Minute)
	s.heard(nodeNamed("b"), s.uptimeAt(sent))
	require.False(t, s.works())
	s.setView(viewOf("a"))
	require.True(t, s.works(), "the silent peer has been removed")
}

func TestSilenceHoldsOnlyANodeThatWasDelayed(t *testing.T) {
	s := newConfirming(downing.KeepMajority{}, viewOf("abc"))
	s.run(8*time.Second, "")
	require.Equal(t, 350*time.Millisecond, s.workTime(s.peers), "the node downs itself in time, unless it is delayed now")

	s = newConfirming(downing.KeepMajority{}, viewOf("abc"))
	s.pause(time.Second)
	s.run(6*time.Second, "")
	require.True(t, s.works())
	s.run(time.Second, "")
	require.False(t, s.works())
	s.answer("b")
	require.True(t, s.works())
}

func TestWithoutDowningPeersThatWereUnreachableBeforeNeedNotAnswer(t *testing.T) {
	s := newConfirming(downing.Off{}, viewOf("ab", "ab"))
	s.run(time.Minute, "")
	s.pause(time.Minute)
	require.True(t, s.works())
}

func TestAClockThatIsSetByDecadesLeavesTheHeartbeatsNumberInRange(t *testing.T) {
	s := newConfirming(downing.KeepMajority{}, viewOf("ab"))
	for range 10 {
		s.pause(60 * 365 * 24 * time.Hour)
		s.pause(-60 * 365 * 24 * time.Hour)
	}
	require.Less(t, firstConfirmSeq+uint64(s.now), uint64(firstProofSeq))
	s.answer("b")
	require.True(t, s.works())
}
