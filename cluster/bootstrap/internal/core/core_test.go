package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/bootstrap/internal/core"
	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	margin = 5 * time.Second
	fresh  = 2200 * time.Millisecond
)

func node(i int) membership.Node {
	return membership.Node{Addr: fmt.Sprintf("n%d:1", i), UID: uint64(i + 1)}
}

func point(i int) string { return fmt.Sprintf("n%d:8558", i) }

// idle is the answer of a node that is in no cluster.
func idle(i int) core.Answer { return core.Answer{Node: node(i), Cluster: "shop"} }

// member returns the answer of a node that is a cluster member and offers these seeds.
func member(i int, seeds ...string) core.Answer {
	return core.Answer{Node: node(i), Cluster: "shop", Member: true, Seeds: seeds}
}

// The deciding node is n1. It receives the same answers once a second.
func TestANodeFormsJoinsOrWaitsDependingOnItsContactPointsAnswers(t *testing.T) {
	config := func(change func(*core.Config)) core.Config {
		cfg := core.Config{Self: node(1), Cluster: "shop", Required: 2, Margin: margin, Fresh: fresh}
		if change != nil {
			change(&cfg)
		}
		return cfg
	}
	otherCluster := idle(0)
	otherCluster.Cluster = "bank"
	joinOnly := idle(0)
	joinOnly.JoinOnly = true
	addressConflict := idle(1)
	addressConflict.Node.UID = 99
	otherTwin := idle(0)
	otherTwin.Node.UID = 99

	for _, test := range []struct {
		name    string
		cfg     core.Config
		listed  []string // contact points that each lookup returns
		failure string   // if set, each lookup fails with this text instead
		answers map[string]core.Answer
		seconds int
		action  core.Action
		why     string
		seeds   []string
	}{
		{name: "lowest of two", answers: map[string]core.Answer{point(1): idle(1), point(2): idle(2)}, seconds: 6, action: core.Form},
		{name: "before the margin has passed", answers: map[string]core.Answer{point(1): idle(1), point(2): idle(2)}, seconds: 4, why: "stay the same for 5s"},
		{name: "not the lowest", answers: map[string]core.Answer{point(1): idle(1), point(0): idle(0)}, seconds: 60, why: "up to n0:1"},
		{name: "too few", answers: map[string]core.Answer{point(1): idle(1)}, seconds: 60, why: "1 of 2 required"},
		{name: "one node at two contact points", answers: map[string]core.Answer{point(1): idle(1), "10.0.0.1:8558": idle(1)}, seconds: 60, why: "1 of 2 required"},
		{name: "one silent", listed: []string{point(3)}, answers: map[string]core.Answer{point(1): idle(1), point(2): idle(2)}, seconds: 60, why: "no answer from n3:8558"},
		{
			name: "one silent, ignored", cfg: config(func(c *core.Config) { c.IgnoreSilent = true }), listed: []string{point(3)},
			answers: map[string]core.Answer{point(1): idle(1), point(2): idle(2)}, seconds: 6, action: core.Form,
		},
		{
			name: "one silent, ignored, and not the lowest", cfg: config(func(c *core.Config) { c.IgnoreSilent = true }), listed: []string{point(3)},
			answers: map[string]core.Answer{point(1): idle(1), point(0): idle(0)}, seconds: 60, why: "up to n0:1",
		},
		{
			name: "must not form", cfg: config(func(c *core.Config) { c.JoinOnly = true }),
			answers: map[string]core.Answer{point(1): idle(1), point(2): idle(2)}, seconds: 60, why: "must not form one",
		},
		{name: "the lowest must not form", answers: map[string]core.Answer{point(1): idle(1), point(0): joinOnly}, seconds: 6, action: core.Form},
		{name: "not found itself", answers: map[string]core.Answer{point(2): idle(2), point(3): idle(3)}, seconds: 60, why: "isn't among the contact points"},
		{name: "a cluster", answers: map[string]core.Answer{point(0): idle(0), point(2): member(2, "n2:1", "n3:1")}, action: core.Join, seeds: []string{"n2:1", "n3:1"}},
		{name: "a cluster, not yet asked again", answers: map[string]core.Answer{point(2): member(2, "n2:1")}, seconds: 9, why: "is joining"},
		{name: "a cluster that didn't admit this node", answers: map[string]core.Answer{point(2): member(2, "n2:1")}, seconds: 10, action: core.Join, seeds: []string{"n2:1"}},
		{name: "a cluster, but lookups fail", failure: "no such host", answers: map[string]core.Answer{point(2): member(2, "n2:1")}, action: core.Join, seeds: []string{"n2:1"}},
		{name: "a cluster that remembers this address", answers: map[string]core.Answer{point(2): member(2, "n1:1", "n2:1")}, action: core.Join, seeds: []string{"n2:1"}},
		{name: "a cluster that is leaving", answers: map[string]core.Answer{point(1): idle(1), point(2): member(2)}, seconds: 60, why: "about to end"},
		{name: "another cluster", answers: map[string]core.Answer{point(1): idle(1), point(0): otherCluster, point(2): idle(2)}, seconds: 6, action: core.Form},
		{name: "another node has this address", answers: map[string]core.Answer{point(1): idle(1), point(2): addressConflict}, seconds: 60, why: "same address"},
		{
			name:    "two others share an address",
			answers: map[string]core.Answer{point(1): idle(1), point(2): idle(0), point(3): otherTwin}, seconds: 6, action: core.Form,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			if test.cfg.Cluster == "" {
				test.cfg = config(nil)
			}
			c, now := core.New(test.cfg), time.Unix(1000, 0)
			var d core.Decision
			for range test.seconds + 1 {
				if test.failure != "" {
					c.LookupFailed(test.failure)
				} else {
					c.Listed(now, test.listed)
				}
				for addr, a := range test.answers {
					c.Answered(now, now, addr, a)
				}
				d = c.Decide(now)
				now = now.Add(time.Second)
				if d.Action == core.Form {
					break
				}
			}
			require.Equal(t, test.action, d.Action, d.Why)
			require.Contains(t, d.Why, test.why)
			require.Equal(t, test.seeds, d.Seeds)
		})
	}
}

func TestWithoutLookupsNothingIsFormed(t *testing.T) {
	c, now := core.New(core.Config{Self: node(1), Cluster: "shop", Required: 1, Margin: margin, Fresh: fresh}), time.Unix(1000, 0)
	answer := func() { c.Answered(now, now, point(1), idle(1)) }
	answer()
	require.Contains(t, c.Decide(now).Why, "hasn't ended")
	c.LookupFailed("refused")
	require.Contains(t, c.Decide(now).Why, "fails: refused")

	c.Listed(now, []string{point(1), point(2)})
	now = now.Add(time.Minute) // the other node may have been cut off together with the directory
	c.LookupFailed("refused")
	answer()
	require.Contains(t, c.Decide(now).Why, "fails: refused")
	require.Equal(t, []string{point(1), point(2)}, c.Points(now))

	c.Listed(now, []string{point(1)})
	require.Equal(t, core.Form, c.Decide(now).Action)
	require.Equal(t, []string{point(1)}, c.Points(now))
}

func TestARestartedContactPointRestartsTheWaitBeforeFormingACluster(t *testing.T) {
	c, now := core.New(core.Config{Self: node(1), Cluster: "shop", Required: 2, Margin: margin, Fresh: fresh}), time.Unix(1000, 0)
	second := func(other core.Answer) core.Decision {
		now = now.Add(time.Second)
		c.Listed(now, nil)
		c.Answered(now, now, point(1), idle(1))
		c.Answered(now, now, point(2), other)
		return c.Decide(now)
	}
	for range 5 {
		require.Equal(t, core.Wait, second(idle(2)).Action)
	}
	restarted := idle(2)
	restarted.Node.UID = 99
	for range 5 {
		require.Contains(t, second(restarted).Why, "stay the same")
	}
	now = now.Add(fresh) // the last answers are too old by now
	c.Answered(now, now, point(1), idle(1))
	require.Contains(t, c.Decide(now.Add(1)).Why, "no answer from n2:8558")
	require.Equal(t, core.Form, second(restarted).Action)
}

// An answer may have been given right after the question. If it took long to arrive, the other node
// may have joined a cluster since.
func TestTheAgeOfAnAnswerCountsFromTheQuestion(t *testing.T) {
	c, now := core.New(core.Config{Self: node(1), Cluster: "shop", Required: 2, Margin: margin, Fresh: fresh}), time.Unix(1000, 0)
	answer := func(after time.Duration) core.Decision {
		now = now.Add(time.Second)
		c.Listed(now, nil)
		c.Answered(now, now, point(1), idle(1))
		c.Answered(now, now.Add(-after), point(2), idle(2))
		return c.Decide(now)
	}
	for range 10 {
		require.Contains(t, answer(fresh+1).Why, "no answer from n2:8558")
	}
	require.Equal(t, core.Form, answer(fresh).Action)
}

// Nodes must not keep telling each other about a contact point that is gone.
func TestReportedPointsAreNotPassedOn(t *testing.T) {
	c, now := core.New(core.Config{Self: node(1), Cluster: "shop", Required: 1, Margin: margin, Fresh: fresh}), time.Unix(1000, 0)
	a := idle(2)
	a.Points = []string{point(3)}
	c.Answered(now, now, point(2), a)
	c.AskedBy(now, point(4))
	require.Equal(t, []string{point(2), point(3), point(4)}, c.Points(now))
	require.Equal(t, []string{point(2), point(4)}, c.Known(now))
	c.Answered(now, now, point(3), idle(3))
	require.Equal(t, []string{point(2), point(3), point(4)}, c.Known(now))
}

func TestTooManyContactPointsAreCappedAndFormNoCluster(t *testing.T) {
	c, now := core.New(core.Config{Self: node(1), Cluster: "shop", Required: 1, Margin: margin, Fresh: fresh, IgnoreSilent: true}), time.Unix(1000, 0)
	var all []string
	for i := range core.PointsMax + 1 {
		all = append(all, point(i))
	}
	for range 10 {
		now = now.Add(time.Second)
		c.Listed(now, all)
		c.Answered(now, now, point(1), idle(1))
	}
	require.Len(t, c.Points(now), core.PointsMax)
	require.Equal(t, core.Wait, c.Decide(now).Action)
	require.Contains(t, c.Seen(), "n106:8558 (no answer yet) and 490 more")
}

func TestANodeThatWaitsToFormJoinsAClusterThatItFinds(t *testing.T) {
	c, now := core.New(core.Config{Self: node(1), Cluster: "shop", Required: 1, Margin: margin, Fresh: fresh}), time.Unix(1, 0)
	for range 2 {
		now = now.Add(margin)
		c.Listed(now, []string{point(1)})
		c.Answered(now, now, point(1), idle(1))
	}
	require.Equal(t, core.Form, c.Decide(now).Action)
	c.Answered(now, now, point(2), member(2, node(2).Addr))
	require.Equal(t, core.Join, c.Decide(now).Action)
	require.Equal(t, core.Wait, c.Decide(now).Action)
}
