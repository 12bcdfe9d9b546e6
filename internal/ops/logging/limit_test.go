package logging

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

func TestOneCulpritDoesNotFillTheLog(t *testing.T) {
	var f Limiter
	now := time.Unix(1000, 0)
	a, b := Source{Name: "a"}, Source{Name: "b"}
	logged := func(c Source) (n int) {
		for range 1000 {
			if due, _ := f.Take(c, now); due {
				n++
			}
		}
		return n
	}
	require.Equal(t, LinesPerSource, logged(a))
	require.Equal(t, LinesPerSource, logged(b), "each actor has its own limit")
	now = now.Add(logWindow)
	due, unlogged := f.Take(a, now)
	require.True(t, due)
	var out bytes.Buffer
	l := zerolog.New(&out)
	l.Info().Func(unlogged).Send()
	require.JSONEq(t, `{"level":"info","unlogged":990}`, out.String())
	all := 0
	for i := range 1000 {
		all += logged(Source{Name: fmt.Sprint(i)})
	}
	require.Equal(t, linesPerSystem-1, all, "the limit for all actors together")
	require.LessOrEqual(t, f.of.Len(), maxLogSources)
}
