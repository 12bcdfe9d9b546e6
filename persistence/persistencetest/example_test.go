package persistencetest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

// One call runs the whole conformance suite against a journal implementation.
func ExampleJournal() {
	var t *testing.T // in a real test, use the test's t
	test := func() {
		persistencetest.Journal(t, func(testing.TB) persistence.Journal { return persistence.NewMemory() })
	}
	_ = test
}

// This store performs the second append, but returns ErrInDoubt for it.
func ExampleFaulty() {
	store := persistencetest.NewFaulty(persistence.NewMemory(), func(op persistencetest.Op, _ string, n int) persistencetest.Fault {
		if op == persistencetest.OpAppend && n == 1 {
			return persistencetest.DoubtKept()
		}
		return persistencetest.Fault{}
	})
	ctx := context.Background()
	for seq := uint64(1); seq <= 2; seq++ {
		err := store.Append(ctx, "x", actor.Epoch{}, []persistence.Event{{Seq: seq, Name: "n"}})
		fmt.Println(errors.Is(err, persistence.ErrInDoubt))
	}
	fmt.Println(store.HighestSeq(ctx, "x"))
	// Output:
	// false
	// true
	// 2 <nil>
}

// light is a switch that refuses to be turned on twice.
type light struct {
	persistence.Effects[bool, bool]
}

// turn is the command that switches a light on or off. The reply describes the outcome.
type turn struct {
	actor.Returns[string]
	On bool
}

func (l light) Decide(on bool, c turn) persistence.Effect[bool, bool] {
	if c.On && on {
		return persistence.Reply(l.None(), c, "it is on already")
	}
	return persistence.Reply(l.Persist(c.On), c, "done")
}

func (light) Evolve(_ bool, event bool) bool { return event }

// Play tests a behaviour without starting an actor.
func ExamplePlay() {
	t := &testing.T{} // in a real test, use the test's t
	played := persistencetest.Play(t, light{}, turn{On: true}, turn{On: true}, turn{On: false})
	for _, step := range played.Steps {
		fmt.Println(step.Events, step.Replies)
	}
	fmt.Println(played.State, played.Events)
	// Output:
	// [true] [done]
	// [] [it is on already]
	// [false] [done]
	// false [true false]
}
