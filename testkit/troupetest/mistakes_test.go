package troupetest_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

type (
	ballot  struct{ For string }
	results struct{ Votes map[string]int }
	// carelessPoll counts a vote in the entity's own map, and then refuses it.
	carelessPoll struct {
		persistence.StateEffects[results]
	}
)

func (carelessPoll) InitialState() results { return results{Votes: map[string]int{}} }

func (p carelessPoll) Decide(r results, b ballot) persistence.Effect[results, results] {
	r.Votes[b.For]++
	return p.Refuse(errors.New("the poll is closed"))
}

func TestASimulationFailsIfDecideChangesAStateThatItDoesNotPersist(t *testing.T) {
	err := simtest.Measure(1, func(w *simtest.World) {
		var polls *troupe.Entities[ballot]
		node := troupetest.Simulate(w, func(n *troupe.Node) (err error) {
			troupe.MustSucceed(n.Register(troupe.Named[ballot]("test.Ballot.v1"), troupe.Named[results]("test.Results.v1")))
			polls, err = troupe.DurableState(n, "poll", carelessPoll{})
			return err
		}).Add("a")
		w.Until("the node is up", time.Minute, w.AllUp(node))
		node.Do(func() { polls.Ref("1").Tell(ballot{For: "tea"}) })
		w.Run(10 * time.Second)
	})
	require.ErrorContains(t, err, `has changed the state of "poll/1"`)
}
