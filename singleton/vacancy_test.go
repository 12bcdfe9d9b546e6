package singleton_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

// warnings counts the lines of a log that contain a text.
type warnings struct {
	text string
	n    atomic.Int64
}

func (w *warnings) Write(line []byte) (int, error) {
	if strings.Contains(string(line), w.text) {
		w.n.Add(1)
	}
	return len(line), nil
}

func TestARoleThatNobodyHasIsNamed(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		out := &warnings{text: `"singleton":"clerk","role":"work","message":"no member has the role of the singleton`}
		log, configure := zerolog.New(out), w.Configure
		w.Configure = func(c *clustertest.Config) {
			configure(c)
			c.System.Logger = &log
		}
		said := func() int {
			synctest.Wait()
			return int(out.n.Load())
		}
		a := w.start("a:1", nil, "web")
		w.AwaitUp(20 * time.Second)
		time.Sleep(9 * time.Second)
		require.Zero(t, said())
		time.Sleep(time.Minute)
		require.Equal(t, 1, said(), "once")

		w.start("b:1", nil)
		w.AwaitUp(20 * time.Second)
		a.mustBe("b:1")
		time.Sleep(time.Minute)
		require.Equal(t, 1, said())
	})
}
