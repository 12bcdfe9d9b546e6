package main

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
)

// client sends the increments of one counter, and checks the answers. Its increments may overlap.
type client struct {
	name  string
	ref   func() actor.Ref[any]
	large bool // whether the counter has a text

	mu         sync.Mutex
	increments []increment // by their numbers
	highest    int         // highest value that was answered
	failure    error       // the error of the latest increment that has failed
	violation  error       // describes the first answer in which the value went back
}

type increment struct {
	sent     time.Time
	answered time.Time // zero until the answer arrives, and if the ask fails
}

// clientForEachShard returns clients of new counters whose ids begin with prefix, one in each shard. Every
// fourth counter is large. The variable entities changes when the test's own member restarts.
func clientForEachShard(entities **troupe.Entities[any], prefix string) []*client {
	all, of := make([]*client, shards), *entities
	for i := 0; slices.Contains(all, nil); i++ {
		if id := fmt.Sprint(prefix, i); all[of.ShardOf(id)] == nil {
			ref := func() actor.Ref[any] { return (*entities).Ref(id) }
			all[of.ShardOf(id)] = &client{name: of.Name() + "/" + id, ref: ref, large: of.ShardOf(id)%4 == 0}
		}
	}
	return all
}

// increment sends the next increment, and waits for its outcome.
func (c *client) increment(ctx context.Context) error {
	number, before := c.noteSent()
	value, err := actor.AskAs[int](ctx, c.ref(), any(Increment{Number: number, Large: c.large}))
	if err == nil {
		c.noteAnswer(number, before, value)
	} else {
		c.noteFailure(err)
	}
	return err
}

func (c *client) noteFailure(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failure = err
}

// latestFailure returns the error of the latest increment that has failed, or nil.
func (c *client) latestFailure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failure
}

// noteSent returns the number of a new increment, and the highest value that was answered before it.
func (c *client) noteSent() (number, before int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.increments = append(c.increments, increment{sent: time.Now()})
	return len(c.increments) - 1, c.highest
}

func (c *client) noteAnswer(number, before, value int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.increments[number].answered, c.highest = time.Now(), max(c.highest, value)
	if value <= before && c.violation == nil {
		c.violation = fmt.Errorf("the value of %s went back: increment %d was answered with %d, but %d had been answered before it was sent", c.name, number, value, before)
	}
}

// firstAnswer returns the time of the earliest answer to an increment that was sent after since, or the
// zero time if there is none yet. It returns an error if the value has ever gone back.
func (c *client) firstAnswer(since time.Time) (first time.Time, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, i := range slices.Backward(c.increments) {
		if i.sent.Before(since) {
			break
		}
		if !i.answered.IsZero() && (first.IsZero() || i.answered.Before(first)) {
			first = i.answered
		}
	}
	return first, c.violation
}

// answers returns how many increments have been answered.
func (c *client) answers() (count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, i := range c.increments {
		if !i.answered.IsZero() {
			count++
		}
	}
	return count
}

// audit compares the counter's final state with the answers. It returns how many increments were sent,
// and how many of them were answered.
func (c *client) audit(state State) (sent, answered int, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for number, i := range c.increments {
		var applied byte
		if number < len(state.Applied) {
			applied = state.Applied[number]
		}
		switch {
		case applied > 1:
			return 0, 0, fmt.Errorf("%s has applied increment %d more than once", c.name, number)
		case i.answered.IsZero():
		case applied == 0:
			return 0, 0, fmt.Errorf("%s has lost increment %d, which it answered at %s", c.name, number, i.answered.Format(time.StampMilli))
		default:
			answered++
		}
	}
	if c.large && !bytes.Equal(state.Text, textAfter(state.Applied)) {
		return 0, 0, fmt.Errorf("the text of %s doesn't match its increments", c.name)
	}
	return len(c.increments), answered, c.violation
}

// textAfter returns the text that a large counter must have after the given increments.
func textAfter(applied []byte) []byte {
	text := newText()
	for number, times := range applied {
		for range times {
			edit(text, number)
		}
	}
	return text
}

func TestTheClientNoticesEachViolation(t *testing.T) {
	// newClient returns a client whose increment 0 was answered, and whose increment 1 has failed.
	newClient := func() *client {
		c := &client{name: "c"}
		number, before := c.noteSent()
		c.noteAnswer(number, before, 1)
		c.noteSent()
		return c
	}
	for _, state := range []State{{Value: 1, Applied: []byte{1}}, {Value: 2, Applied: []byte{1, 1}}} {
		sent, answered, err := newClient().audit(state)
		require.NoError(t, err, "an increment that has failed may or may not be applied")
		require.Equal(t, []int{2, 1}, []int{sent, answered})
	}

	_, _, err := newClient().audit(State{Value: 1, Applied: []byte{0, 1}})
	require.ErrorContains(t, err, "c has lost increment 0")
	_, _, err = newClient().audit(State{})
	require.ErrorContains(t, err, "c has lost increment 0")
	_, _, err = newClient().audit(State{Value: 3, Applied: []byte{1, 2}})
	require.ErrorContains(t, err, "c has applied increment 1 more than once")

	c := newClient()
	c.large = true
	_, _, err = c.audit(State{Value: 1, Applied: []byte{1}, Text: textAfter([]byte{1})})
	require.NoError(t, err)
	_, _, err = c.audit(State{Value: 1, Applied: []byte{1}, Text: newText()})
	require.ErrorContains(t, err, "the text of c doesn't match")

	number, before := c.noteSent()
	c.noteAnswer(number, before, 1)
	_, err = c.firstAnswer(time.Time{})
	require.ErrorContains(t, err, "the value of c went back")
}
