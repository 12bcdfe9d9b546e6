package simtest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTimeEndsAtTheLimitAlthoughNodesHaveEnded(t *testing.T) {
	for fault, inject := range map[string]func(*World, *Node){"crash": (*World).Crash, "pause": func(w *World, n *Node) { w.Pause(n, 0) }} {
		for verb, pass := range map[string]func(*World){
			"Run": func(w *World) { w.Run(time.Minute) },
			"Until": func(w *World) {
				w.Until("a minute has passed", time.Minute, That(func() bool { return w.Elapsed() >= time.Minute }))
			},
		} {
			t.Run(verb+" after a "+fault, func(t *testing.T) {
				Run(t, 1, func(w *World) {
					ended, living, fired := w.Node("a"), w.Node("b"), false
					ended.Clock().AfterFunc(time.Second, func() {})
					timer := living.Clock().AfterFunc(time.Hour, func() { fired = true })
					inject(w, ended)
					pass(w)
					require.Equal(w.T(), time.Minute, w.Elapsed())
					require.False(w.T(), fired)
					timer.Stop()
				})
			})
		}
	}
}

func TestUntilEndsWithTheLastEventOfABurst(t *testing.T) {
	Run(t, 1, func(w *World) {
		done := false
		w.Node("a").Clock().AfterFunc(time.Microsecond, func() { done = true })
		w.Until("the timer has fired", time.Hour, That(func() bool { return done }))
		require.Equal(w.T(), time.Microsecond, w.Elapsed())
	})
}
