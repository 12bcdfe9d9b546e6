package delivery_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

// letter is a message that counts how often it is encoded.
type letter struct {
	Text      string
	encodings *atomic.Int32
}

func (l letter) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	if l.encodings != nil {
		l.encodings.Add(1)
	}
	return append(b, l.Text...), nil
}

func (l *letter) DecodeWire(_ codec.Scope, b []byte) error {
	l.Text = string(b)
	return nil
}

const letterMax = 10_000

var shortLetter, longLetter = letter{Text: "hello"}, letter{Text: strings.Repeat("x", letterMax+1)}

func requireTooLarge(t *testing.T, err error) {
	t.Helper()
	require.ErrorIs(t, err, codec.ErrTooLarge)
	require.ErrorContains(t, err, "10001 bytes, at most 10000")
}

// postOffice is a cluster of two nodes, with a producer of letters on the first.
type postOffice struct {
	t        *testing.T
	nodes    []*cluster.Cluster
	producer *delivery.Producer[letter]
	received record // lengths of the letters, by reader
}

func inPostOffice(t *testing.T, cfg delivery.ProducerConfig, f func(t *testing.T, o *postOffice), change ...func(*clustertest.Config)) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) {
			require.NoError(t, errors.Join(delivery.Register(c.System.Registry), codec.Register[letter](c.System.Registry, "letter", codec.MaxSize(letterMax))))
			for _, change := range change {
				change(c)
			}
		}
		o := &postOffice{t: t, nodes: w.Start("n0:1", "n1:1")}
		o.producer = testkit.Must(delivery.NewProducer[letter](o.nodes[0].System(), "letters", cfg))
		f(t, o)
	})
}

// letterReader records the length of each letter. It confirms the letter unless it is stuck.
type letterReader struct {
	name     string
	received *record
	stuck    bool
}

func (r letterReader) Receive(_ *actor.Context, msg any) {
	if d, ok := msg.(delivery.Delivery[letter]); ok && !r.stuck {
		r.received.add(r.name, len(d.Message.Text))
		d.Confirm()
	}
}

// consume starts a consumer on a node, and waits until it has joined the producer.
func (o *postOffice) consume(node int, name string, stuck bool) actor.PID {
	pid := testkit.Must(o.nodes[node].System().Spawn(name, func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if ctx.Message() == "start" {
				testkit.Must(delivery.Consume[letter](ctx, from(o.nodes[node], o.producer.PID()), delivery.ConsumerConfig{Window: 2}))
			}
			letterReader{name, &o.received, stuck}.Receive(ctx, ctx.Message())
		})
	}))
	pid.Tell("start")
	time.Sleep(time.Second)
	return pid
}

func TestAMessageThatIsTooLargeForARemoteConsumerIsRefused(t *testing.T) {
	for title, cfg := range map[string]delivery.ProducerConfig{"point to point": {}, "work pulling": {WorkPulling: true}} {
		t.Run(title, func(t *testing.T) {
			inPostOffice(t, cfg, func(t *testing.T, o *postOffice) {
				p, ctx := o.producer, inMinute(t)
				reader := o.consume(1, "remote", false)
				requireTooLarge(t, p.Send(ctx, longLetter))
				requireTooLarge(t, p.SendConfirmed(ctx, longLetter))
				requireTooLarge(t, p.TrySend(longLetter))
				_, err := p.TrySendConfirmed(longLetter, reader)
				requireTooLarge(t, err)

				counted := letter{"hello", new(atomic.Int32)}
				require.NoError(t, p.Send(ctx, counted))
				require.NoError(t, p.Flush(ctx))
				require.NoError(t, p.Close(ctx))
				require.Equal(t, []int{5}, o.received.by("remote"))
				require.EqualValues(t, 1, counted.encodings.Load())
			})
		})
	}
}

func TestBlockedSendersAreCheckedInOrderWhenARemoteConsumerJoins(t *testing.T) {
	inPostOffice(t, delivery.ProducerConfig{}, func(t *testing.T, o *postOffice) {
		ctx := inMinute(t)
		var results [3]chan error
		for i, l := range []letter{shortLetter, longLetter, {Text: "bye"}} {
			results[i] = make(chan error, 1)
			go func() { results[i] <- o.producer.Send(ctx, l) }()
			synctest.Wait()
		}
		o.consume(1, "remote", false)
		require.NoError(t, o.producer.Flush(ctx))
		require.Equal(t, []int{5, 3}, o.received.by("remote"))
		require.NoError(t, <-results[0])
		requireTooLarge(t, <-results[1])
		require.NoError(t, <-results[2])
	})
}

func TestAMessageForALocalConsumerIsNotEncoded(t *testing.T) {
	inPostOffice(t, delivery.ProducerConfig{}, func(t *testing.T, o *postOffice) {
		ctx := inMinute(t)
		first := o.consume(1, "first", false)
		o.consume(0, "local", false)
		o.consume(1, "standby", false)
		require.NoError(t, actor.GracefulStop(ctx, first))
		time.Sleep(time.Second)
		counted := letter{longLetter.Text, new(atomic.Int32)}
		for range 5 { // more than the window, so that the sender blocks
			require.NoError(t, o.producer.Send(ctx, counted))
		}
		require.NoError(t, o.producer.Flush(ctx))
		require.Len(t, o.received.by("local"), 5)
		require.Zero(t, counted.encodings.Load())
	})
}

func TestFlushReportsAMessageThatTheRemoteSuccessorOfALocalConsumerCantReceive(t *testing.T) {
	inPostOffice(t, delivery.ProducerConfig{}, func(t *testing.T, o *postOffice) {
		p, ctx := o.producer, inMinute(t)
		local := o.consume(0, "local", true)
		o.consume(1, "remote", false)
		require.NoError(t, p.Send(ctx, longLetter))
		require.NoError(t, p.Send(ctx, shortLetter))
		require.NoError(t, actor.GracefulStop(ctx, local))
		requireTooLarge(t, p.Flush(ctx))
		requireTooLarge(t, p.Flush(ctx)) // a retry must not pass for a success
		require.Equal(t, []int{5}, o.received.by("remote"))

		require.NoError(t, p.Send(ctx, shortLetter))
		require.NoError(t, p.Flush(ctx), "the next batch is complete")
		requireTooLarge(t, p.Close(ctx))
	})
}

func TestTheLimitOfRemotingAppliesToo(t *testing.T) {
	small := func(c *clustertest.Config) { c.Remote.FrameMax, c.Remote.LargeMax = 8<<10, -1 }
	inPostOffice(t, delivery.ProducerConfig{}, func(t *testing.T, o *postOffice) {
		p, ctx := o.producer, inMinute(t)
		o.consume(1, "remote", false)
		require.ErrorContains(t, p.Send(ctx, letter{Text: strings.Repeat("x", 9000)}), "9009 bytes, at most 7168")
		for range 4 { // two of them would not fit into one batch
			require.NoError(t, p.Send(ctx, letter{Text: strings.Repeat("x", 5000)}))
		}
		require.NoError(t, p.Flush(ctx))
	}, small)
}

func TestALargeMessageReachesOnlyTheEntitiesOfThisNode(t *testing.T) {
	var opened int
	roles := func(c *clustertest.Config) {
		c.Roles = []string{[]string{"here", "there"}[opened%2]}
		opened++
	}
	inPostOffice(t, delivery.ProducerConfig{}, func(t *testing.T, o *postOffice) {
		ctx := inMinute(t)
		producerFor := func(role string) *delivery.EntityProducer[letter] {
			var all []*sharding.Sharding[any]
			for _, n := range o.nodes {
				accept := testkit.Must(delivery.Accept[letter](n.System(), delivery.ConsumerConfig{}))
				all = append(all, testkit.Must(sharding.Start(n, sharding.Config[any]{
					Name: role, Role: role, Shards: 1, Options: []actor.SpawnOption{accept},
					New: func(*sharding.Entity) actor.Receiver[any] { return letterReader{name: role, received: &o.received} },
				})))
			}
			return testkit.Must(delivery.NewEntityProducer[letter](o.nodes[0].System(), role, all[0], delivery.EntityConfig{}))
		}
		here, there := producerFor("here"), producerFor("there")
		// At first the shard has no host, then its host is known, and then the entity has joined.
		for _, id := range []string{"a", "b", "b"} {
			require.NoError(t, here.SendConfirmed(ctx, id, longLetter))
			requireTooLarge(t, there.Send(ctx, id, longLetter))
			require.NoError(t, there.SendConfirmed(ctx, id, shortLetter))
		}
		require.NoError(t, errors.Join(here.Close(ctx), there.Close(ctx)))
		require.Equal(t, []int{5, 5, 5}, o.received.by("there"))
	}, roles)
}

func TestFlushNamesAMessageThatTheConsumersNodeMayRefuse(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		here := w.Open("n0:1").System()
		there := w.Open("n1:1", func(c *clustertest.Config) { c.Remote.LargeMax = -1 }).System()
		require.NoError(t, delivery.Register(there.Registry()))
		w.AwaitUp(time.Minute)
		p := testkit.Must(delivery.NewProducer[string](here, "texts", delivery.ProducerConfig{}))
		testkit.Must(there.Spawn("reader", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				if ctx.Message() == "start" {
					testkit.Must(delivery.Consume[string](ctx, there.RefOf(p.PID().Location()), delivery.ConsumerConfig{}))
				}
			})
		})).Tell("start")
		require.NoError(t, p.Send(t.Context(), strings.Repeat("x", 600_000)))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		require.Regexp(t, `the oldest has 6000\d\d bytes, .* remote.Config.LargeMax on the consumer's node`, p.Flush(ctx).Error())
		require.ErrorContains(t, p.Close(ctx), "1 messages are not confirmed")
	})
}
