package delivery_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
)

// slowSink confirms a blob every 10 ms.
type slowSink struct {
	producer actor.PID
	handled  *atomic.Int64
}

func (s slowSink) PreStart(ctx *actor.Context) error {
	_, err := delivery.Consume[[]byte](ctx, s.producer, delivery.ConsumerConfig{Window: 1000})
	return err
}

func (s slowSink) Receive(ctx *actor.Context) {
	if d, ok := ctx.Message().(delivery.Delivery[[]byte]); ok {
		time.Sleep(10 * time.Millisecond)
		s.handled.Add(1)
		d.Confirm()
	}
}

func TestUnconfirmedMessagesStayWithinTheNodesLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit, size, messages = 2 << 20, 50_000, 300
		sys, err := actor.NewSystem("test", actor.Config{MailboxBytes: limit})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		producer, err := delivery.NewProducer[[]byte](sys, "producer", delivery.ProducerConfig{})
		require.NoError(t, err)
		sink := slowSink{producer.PID(), new(atomic.Int64)}
		_, err = sys.Spawn("sink", func() actor.Actor { return sink })
		require.NoError(t, err)
		began := time.Now()
		for sent := range int64(messages) {
			require.NoError(t, producer.Send(t.Context(), make([]byte, size)))
			require.Less(t, (sent-sink.handled.Load())*size, int64(limit))
		}
		require.NoError(t, producer.Flush(t.Context()))
		require.Less(t, time.Since(began), messages*15*time.Millisecond, "the consumer is kept busy")
		synctest.Wait()
		require.Zero(t, sys.MailboxBytes())
	})
}
