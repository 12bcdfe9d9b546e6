package failover_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit"
)

func TestWhatTheFirstAttemptOnASuspectedHostMeansForTheAsk(t *testing.T) {
	for _, tc := range []struct {
		title             string
		failure           error // of the first attempt; nil: no answer
		repeated, notDone bool  // the next host refuses a repeated request
	}{
		{title: "no answer", repeated: true},
		{title: "a write in doubt", failure: persistence.ErrInDoubt, repeated: true},
		{title: "a refusal by a stopped entity", failure: &actor.DeadLetterError{Reason: actor.DropStopped}, repeated: true, notDone: true},
		{title: "an overload", failure: &actor.DeadLetterError{Reason: actor.DropOverloaded}, notDone: true},
		{title: "a panic", failure: &actor.PanicError{Value: "boom"}},
		{title: "an invalid command", failure: persistence.ErrInvalid},
	} {
		t.Run(tc.title, func(t *testing.T) {
			sys, host := testkit.New(t), membership.Node{Addr: "b:1", UID: 1}
			peers := failover.NewPeers(sys, remote.Config{})
			peers.Of(host).SetDeduplicates(true)
			ended := make(chan error, 1)
			ask := sys.Promise(time.Hour, func(_ any, err error) { ended <- err }).PID()

			var keeper failover.Keeper[string]
			first := keeper.Keep("command", failover.Command, ask, peers.Of(host))
			peers.Suspect(suspicion.Set{host})
			require.Empty(t, keeper.TakeDue(false), "a suspicion alone repeats nothing")
			if tc.failure != nil {
				first.Sender().Tell(actor.Failure{Err: tc.failure})
			}
			due := keeper.TakeDue(true)
			require.Equal(t, tc.repeated, len(due) == 1)
			if tc.repeated {
				first.Sender().Tell("a late answer")
				require.Empty(t, ended)
				sys.Drop(actor.PID{}, "command", ask, actor.DropBufferFull)
			}
			err := <-ended
			require.Error(t, err)
			require.Equal(t, tc.notDone, troupe.NotDone(err), err)
			require.False(t, keeper.IsWaiting())
		})
	}
}
