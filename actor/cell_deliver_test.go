package actor_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/testkit"
)

// These tests check that the shortcuts of delivery behave like the general path, which a system with
// an observer always takes.

// If a request waits in two mailboxes, the failure of one receiver must not fail the ask, because
// the other may still answer.
func TestAnAskThatIsQueuedTwiceSurvivesOneFailure(t *testing.T) {
	for title, before := range map[string]int{"alone in a batch": 0, "in a small batch": 3, "in a large batch": 100} {
		t.Run(title, func(t *testing.T) {
			withAndWithoutObserver(t, func(t *testing.T, sys *actor.System) {
				askers := make(chan actor.PID, 1)
				healthy := spawn(t, sys, "healthy", func(ctx *actor.Context) { askers <- ctx.Sender() })
				result := make(chan error)
				go func() {
					_, err := actor.AskAs[string](t.Context(), healthy, any("request"))
					result <- err
				}()
				asker := <-askers
				broken := spawn(t, sys, "broken", func(ctx *actor.Context) {
					if ctx.Message() == "request" {
						panic("this receiver is broken")
					}
				})
				d := &direct{nodes: map[string]*actor.System{}}
				d.attach(t, sys, "a:1")
				var batch handle.Batch
				for n := range before {
					access.Port.Collect(&batch, broken, n, actor.PID{})
				}
				access.Port.Collect(&batch, broken, "request", asker)
				access.Port.Flush(&batch)
				synctest.Wait()
				asker.Tell("answer")
				require.NoError(t, <-result)
			})
		})
	}
}

// awaitsAtStart leaves a message in its mailbox until its gate opens.
type awaitsAtStart struct{ gate chan struct{} }

func (a awaitsAtStart) PreStart(ctx *actor.Context) error {
	ctx.Tell(ctx.Self(), "first")
	actor.Await(ctx, func(context.Context) (struct{}, error) { return <-a.gate, nil }, func(struct{}, error) {})
	return nil
}

func (awaitsAtStart) Receive(*actor.Context) {}

func TestPendingCountsTheFirstMessage(t *testing.T) {
	withAndWithoutObserver(t, func(t *testing.T, sys *actor.System) {
		gate := make(chan struct{})
		pid := testkit.Must(sys.Spawn("", func() actor.Actor { return awaitsAtStart{gate} }))
		synctest.Wait()
		before, _, _ := pid.Pending()
		close(gate)
		synctest.Wait()
		after, _, _ := pid.Pending()
		require.Equal(t, []int{1, 0}, []int{before, after})
	})
}
