package actor_test

import (
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

func TestAMessageFromANilSenderHasNoSender(t *testing.T) {
	for name, sender := range map[string]actor.Addressable{
		"nil":                    nil,
		"the zero PID":           actor.PID{},
		"the zero Ref":           actor.Ref[int]{},
		"a nil pointer to a Ref": (*actor.Ref[int])(nil),
		"another nil pointer":    (*actor.Promise)(nil),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys := newSystem(t)
				var senders []actor.PID
				to := spawn(t, sys, "receiver", func(ctx *actor.Context) { senders = append(senders, ctx.Sender()) })
				require.NoError(t, to.TellFrom(1, sender))
				require.NoError(t, to.Offer(2, sender))
				spawn(t, sys, "sender", func(ctx *actor.Context) { ctx.TellFrom(to, 3, sender) }).Tell("send")
				synctest.Wait()
				require.Equal(t, make([]actor.PID, 3), senders)
			})
		})
	}
}

// These arguments are stored, and used later on another goroutine, where a panic would end the
// process far from its cause.
func TestNilHooksAreIgnoredOrRefusedAtTheCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, _ := loggedSystem(t)
		sys.HoldStop(nil, "no work")
		sys.Stopped().Notify(nil)
		stop := sys.FollowLog(zerolog.InfoLevel, nil)
		defer stop()
		sys.Log().Error().Msg("a line for the followers")
		err := access.Port.Attach(sys, "a:1", nil)
		require.ErrorContains(t, err, "is nil")
		require.NoError(t, sys.Stop(t.Context()))
	})
}
