package persistence_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/logbuffer"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

type (
	punch struct {
		actor.Returns[time.Time]
		persistence.Timed
		Card string
	}
	punched   struct{ At time.Time }
	timeClock struct {
		persistence.Effects[time.Time, punched]
	}
)

func (b timeClock) Decide(_ time.Time, command any) persistence.Effect[time.Time, punched] {
	c, ok := command.(punch)
	if !ok {
		c = *command.(*punch)
	}
	return persistence.ReplyWith(b.Persist(punched{c.Now}), c, func(at time.Time) time.Time { return at })
}

func (timeClock) Evolve(_ time.Time, e punched) time.Time { return e.At }

func TestACommandThatEmbedsTimedGetsTheTimeOfItsDecision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logbuffer.Buffer
		sys := testkit.New(t, actor.Config{Logger: zerolog.New(&log)})
		require.NoError(t, codec.Register[punched](sys.Registry(), "test.Punched.v1"))
		cfg := persistence.Config[time.Time]{ID: "clock/1", Journal: persistence.NewMemory()}
		ref, err := actor.SpawnTyped(sys, "clock", func() actor.Receiver[any] { return persistence.New(timeClock{}, cfg) })
		require.NoError(t, err)

		shared := &punch{}
		for _, command := range []any{punch{}, punch{Timed: persistence.Timed{Now: time.Unix(1, 0)}}, shared} {
			time.Sleep(time.Hour)
			at, err := actor.AskAs[time.Time](t.Context(), ref, command)
			require.NoError(t, err)
			require.Equal(t, time.Now().UTC(), at)
		}
		require.Zero(t, shared.Now, "the sender's value is unchanged")
		require.NotContains(t, log.String(), "mistake", "the command with its time is still the current request")
	})
}

func TestReleasesWithAndWithoutTimedReadEachOthersCommands(t *testing.T) {
	type plain struct{ Card string }
	for _, options := range [][]codec.Option{nil, {codec.WithSerializer(codec.JSON{})}} {
		newer, older := codec.Scope{Registry: codec.NewRegistry()}, codec.Scope{Registry: codec.NewRegistry()}
		require.NoError(t, codec.Register[punch](newer.Registry, "test.Punch.v1", options...))
		require.NoError(t, codec.Register[plain](older.Registry, "test.Punch.v1", options...))
		send := func(from, to codec.Scope, command any) any {
			name, payload, err := from.Registry.Encode(from, nil, command)
			require.NoError(t, err)
			received, err := to.Registry.Decode(to, name, payload)
			require.NoError(t, err)
			return received
		}
		stamped := punch{Timed: persistence.Timed{Now: time.Unix(1, 0)}, Card: "7"}
		require.Equal(t, plain{Card: "7"}, send(newer, older, stamped))
		require.Equal(t, punch{Card: "7"}, send(older, newer, plain{Card: "7"}))
		require.Equal(t, punch{Card: "7"}, send(newer, newer, stamped))
	}
}
