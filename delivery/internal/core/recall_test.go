package core_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/delivery/internal/core"
)

var firstStream = core.Stream{Producer: 7, Attempt: 1}

func everyone(int) bool { return true }

// atSecondOfFive returns a producer with five messages, and its consumer 0, which has confirmed the
// first without reporting that, and is handling the second. source is the producer's durable queue.
func atSecondOfFive(t *testing.T, source string) (*core.Producer[int], *core.Consumer) {
	t.Helper()
	p, c := core.NewProducer[int](core.Settings{ID: 7, Type: "job", Source: source, WorkPulling: true}), core.NewConsumer("job", 20, 0)
	p.Restore(0, nil)
	p.Join(0, c.Tick().Sends[0].(core.Join))
	for range 5 {
		id, _ := p.Send(core.Item{Msg: "job"})
		p.Stored([]core.Item{{ID: id}})
	}
	for _, s := range p.Take().Sends {
		c.Step(s.Msg)
	}
	require.Empty(t, c.Confirm(firstStream, 1).Sends)
	return p, c
}

func TestAReportCarriesNewConfirmationsAndLeavesTheWindow(t *testing.T) {
	_, c := atSecondOfFive(t, "")
	want := []any{core.Pull{Stream: firstStream, Confirmed: 1, UpTo: 20}}
	require.Equal(t, want, c.Report().Sends)
	require.Empty(t, c.Report().Sends)
	require.Equal(t, want, c.FinalReport().Sends)
}

func TestARecallKeepsTheConfirmationOfTheCurrentMessage(t *testing.T) {
	p, c := atSecondOfFive(t, "queue")
	p.Recall(everyone)
	early := c.Step(p.Take().Sends[0].Msg).Sends
	p.Join(0, early[1].(core.Join)) // it travels on another connection, and may overtake the Pull
	p.Pull(0, early[0].(core.Pull))
	require.Equal(t, core.Output[int]{Confirmed: []uint64{1}}, p.Take())
	require.True(t, p.AwaitsRecall())

	last := c.Confirm(firstStream, 2)
	require.Nil(t, last.Next, "the other messages were dropped")
	p.Pull(0, last.Sends[0].(core.Pull))
	require.Equal(t, core.Output[int]{Confirmed: []uint64{2}}, p.Take())
	require.False(t, p.AwaitsRecall())
}

func TestAnIdleConsumerAnswersARecallAtOnce(t *testing.T) {
	p, c := atSecondOfFive(t, "queue")
	p.Recall(everyone)
	for seq := range uint64(4) {
		c.Confirm(firstStream, seq+2) // the reports are lost
	}
	p.Pull(0, c.Step(p.Take().Sends[0].Msg).Sends[0].(core.Pull))
	require.Len(t, p.Take().Confirmed, 5)
	require.False(t, p.AwaitsRecall())
}

func TestRecalledMessagesGoToNoOtherConsumer(t *testing.T) {
	p, _ := atSecondOfFive(t, "queue")
	joinWith(p, 1, 20)
	p.Recall(everyone)
	p.Take()
	p.Ended(0, nil)
	require.False(t, p.AwaitsRecall())
	require.Empty(t, p.Take().Sends)
}

func TestAConsumerFinishesTheMessagesOfAStoppedProducerUnlessTheyAreStored(t *testing.T) {
	for source, continues := range map[string]bool{"": true, "queue": false} {
		_, c := atSecondOfFive(t, source)
		c.ProducerStopped()
		require.Equal(t, continues, c.Confirm(firstStream, 2).Next != nil, "source %q", source)
	}
}
