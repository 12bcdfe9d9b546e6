package actor

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/ops/logging"
)

func TestARestartFloodIsLoggedAtALimitedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := zerolog.New(zerolog.SyncWriter(&out))
		sys, err := NewSystem("test", Config{Logger: &log})
		require.NoError(t, err)
		n := 0
		_, err = sys.Spawn("a", func() Actor {
			return Func(func(*Context) { panic("x") })
		})
		require.NoError(t, err)
		ref := sys.RefAt("", "/user/a")
		for range 1000 {
			ref.Tell(1)
		}
		synctest.Wait()
		n = bytes.Count(out.Bytes(), []byte("\n"))
		require.LessOrEqual(t, n, 2*logging.LinesPerSource)
		_, err = sys.Spawn("b", func() Actor { return Func(func(ctx *Context) { ctx.Fail(errors.New("boom")) }) }, Supervise{MaxRestarts: -1})
		require.NoError(t, err)
		sys.RefAt("", "/user/b").Tell(1)
		synctest.Wait()
		require.Contains(t, out.String(), "/user/b")
		require.NoError(t, sys.Stop(context.Background()))
	})
}
