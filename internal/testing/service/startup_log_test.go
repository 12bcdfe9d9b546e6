package service_test

import (
	"errors"
	"log/slog"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/logbuffer"
	"github.com/troupe-go/troupe/persistence"
)

func TestBuiltInSingletonsAreAnnouncedOnlyWhenTheyTakeOver(t *testing.T) {
	const (
		usersSingleton    = `singleton starts here.*singleton=sharding-report`
		builtInSingleton  = `singleton starts here.*singleton=sharding-account`
		activeCoordinator = `shard coordinator \S+ is active.*sharding=account`
	)
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		levelOf := func(log *logbuffer.Buffer, line string) string {
			pattern := regexp.MustCompile(`level=(\w+) msg="` + line)
			w.Until("the log has "+line, time.Minute, func() bool { return pattern.MatchString(log.String()) })
			return pattern.FindStringSubmatch(log.String())[1]
		}
		store := persistence.NewMemory()
		var accounts *troupe.Entities[Command]
		start := func(addr string, log *logbuffer.Buffer) *troupe.Node {
			cl := w.Open(addr, func(c *clustertest.Config) {
				c.System.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
			})
			n, err := troupe.Attach(cl, troupe.Backend{Store: store}, troupe.Settings{}, func(n *troupe.Node) (err error) {
				require.NoError(t, errors.Join(register(n), n.Register(namedWhere())))
				accounts, err = troupe.EventSourced(n, "account", Accounts{})
				// This name resembles that of a shard coordinator, which must not affect the level.
				_, reportErr := troupe.Singleton(n, "sharding-report", func() actor.Receiver[Where] { return locator{} })
				return errors.Join(err, reportErr)
			})
			require.NoError(t, err)
			w.AwaitUp(time.Minute)
			return n
		}

		var firstLog, secondLog logbuffer.Buffer
		first := start("a:1", &firstLog)
		require.Equal(t, "INFO", levelOf(&firstLog, usersSingleton))
		require.Equal(t, "DEBUG", levelOf(&firstLog, builtInSingleton))
		require.Equal(t, "DEBUG", levelOf(&firstLog, activeCoordinator))

		start("b:1", &secondLog)
		depositEverywhere(t, accounts, 1)
		w.Stop(first.Cluster())
		require.Equal(t, "INFO", levelOf(&secondLog, builtInSingleton))
		require.Equal(t, "INFO", levelOf(&secondLog, activeCoordinator))
	})
}
