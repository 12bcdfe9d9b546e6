package simtest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
)

// storyOf returns the lines of the story of cart-1. Each entry takes a second.
func storyOf(entries ...entry) string {
	w := &World{about: []string{"cart-1"}}
	for i, e := range entries {
		e.at = time.Duration(i+1) * time.Second
		e.done = e.at + time.Millisecond
		w.chronicle.entries = append(w.chronicle.entries, &e)
	}
	o := &outcome{w: w, v: &verdict{at: time.Hour}}
	told, _ := newStory(o).tell(storyLines)
	return list(told, func(e *entry) string { return e.line(0) + "\n" })
}

func stores(seq int) entry {
	return entry{topic: topicStored, id: "cart/cart-1", text: fmt.Sprintf("cart/cart-1 stores #%d.", seq)}
}

func poll(answer int) entry {
	return entry{topic: topicRequest, text: "GET cart-1", outcome: fmt.Sprint(answer)}
}

func TestAStoryFoldsRequestsUntilSomethingChanges(t *testing.T) {
	text := storyOf(poll(0), poll(0), poll(0), stores(1), poll(0), poll(1), poll(1), poll(0))
	require.Regexp(t, `^.* = 0 \(3 times, until 3.000s\)\n.*stores #1.\n.* = 0\n.* = 1 \(2 times, until 7.000s\)\n.* = 0\n$`, text)
}

func TestAStoryKeepsEveryWriteAndMove(t *testing.T) {
	const writes = 2 * storyLines
	entries := []entry{{topic: topicMove, id: "cart/cart-1", text: "cart/cart-1 moves here from b"}}
	for i := range writes {
		entries = append(entries, stores(i+1), poll(i), poll(-i))
	}
	text := storyOf(entries...)
	require.Contains(t, text, "moves here from b")
	require.Equal(t, writes, strings.Count(text, "stores #"))
	require.Equal(t, storyLines/4, strings.Count(text, "GET"))
}

func TestAStoppedNodeLeavesGracefullyAndStaysDown(t *testing.T) {
	Run(t, 1, func(w *World) {
		nodes := w.Fleet(2, Clustered{})
		w.Until("all are up", time.Minute, w.AllUp(nodes...))
		leaving, finished := nodes[1].Cluster(), false
		require.NoError(w.T(), leaving.System().OnStop(actor.PhaseServiceStop, "last work", func(context.Context) error { finished = true; return nil }))
		w.Until("the node has stopped", time.Minute, w.Stop(nodes[1]))
		require.True(w.T(), finished)
		require.ErrorIs(w.T(), leaving.Err(), cluster.ErrLeft)
		w.Run(2 * relaunchDefault)
		require.False(w.T(), nodes[1].Alive())
		w.Restart(nodes[1])
		w.Until("the node is back", time.Minute, w.AllUp(nodes...))

		w.Until("a node without a system has stopped", time.Second, w.Stop(w.Node("bare")))
	})
}
