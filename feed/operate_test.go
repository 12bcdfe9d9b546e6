package feed_test

import (
	"database/sql/driver"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/breaker"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/persistence"
)

func TestEveryFailureOfAnEntityCountsTowardsRejection(t *testing.T) {
	for name, fail := range map[string]func(*actor.Context){
		"a panic in Evolve": nil,
		"Context.Fail":      func(ctx *actor.Context) { ctx.Fail(errRefused) },
		"a Kill":            func(ctx *actor.Context) { ctx.Self().Tell(actor.Kill{}) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(t *testing.T, w *world) {
				w.config.DeadLetter, w.config.PanicsMax = w.deadLetter, 3
				if fail != nil {
					w.receive = func(ctx *actor.Context, id string, n Note) {
						if n.Text == "evolve" {
							fail(ctx)
						} else {
							w.confirm(ctx, id, n)
						}
					}
				}
				w.append(0, "a", "1", "evolve", "2")
				w.remote()
				w.catchUp()
				require.Len(t, w.deadLetters(), 1)
				require.Contains(t, w.deadLetters()[0], `offset 1: entity "a" has failed on it 3 times`)
			})
		})
	}
}

func TestTemporaryErrorsOfAnEntityOnAnotherNodeRejectNoRecord(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		errs := []error{&breaker.OpenError{}, cluster.ErrLeft, driver.ErrBadConn, &net.DNSError{}}
		var tries atomic.Int32
		w.config.DeadLetter, w.config.PanicsMax = w.deadLetter, 1
		w.receive = func(ctx *actor.Context, id string, n Note) {
			switch i := int(tries.Add(1)) - 1; i / len(errs) {
			case 0:
				ctx.Reply(actor.Failure{Err: errs[i]})
			case 1:
				panic(errs[i-len(errs)])
			default:
				w.confirm(ctx, id, n)
			}
		}
		w.append(0, "a", "1")
		w.remote()
		w.catchUp()
		require.Equal(t, []string{"1"}, w.received("a"))
	})
}

func TestAStalledRecordCanBeSkipped(t *testing.T) {
	for _, text := range []string{"unanswered", "undecodable"} {
		t.Run(text, func(t *testing.T) {
			run(t, 1, func(t *testing.T, w *world) {
				w.config.Decode = func(r *feed.Record) (Note, error) {
					if string(r.Value) == "undecodable" {
						return Note{}, feed.ErrTemporary
					}
					return decode(r)
				}
				w.receive = func(ctx *actor.Context, id string, n Note) {
					if n.Text != "unanswered" {
						w.confirm(ctx, id, n)
					}
				}
				w.append(0, "a", "1", text, "2")
				n := w.start()
				w.awaitFault(n, component.FeedLagging, "offset 1 has waited")
				require.EqualValues(t, 1, n.feed.Stats().Partitions[0].Offset)
				require.ErrorContains(t, n.feed.Skip(t.Context(), first, 2), "it is stalled at offset 1")
				require.NoError(t, n.feed.Skip(t.Context(), first, 1))
				w.catchUp()
				w.awaitHealth(n)
				require.Equal(t, []string{"1", "2"}, w.received("a"))
			})
		})
	}
}

func TestTheStopOfTheNodeHonoursALongDrainTimeout(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		w.config.DrainTimeout, w.config.Timeout = 20*time.Second, time.Minute
		w.receive = func(ctx *actor.Context, _ string, n Note) {
			sender := ctx.Sender()
			time.AfterFunc(15*time.Second, func() { sender.Tell(n) })
		}
		w.append(0, "a", "1")
		n := w.start()
		w.Until("the record is fetched", time.Minute, func() bool {
			partitions := n.feed.Stats().Partitions
			return len(partitions) == 1 && partitions[0].Buffered == 1
		})
		require.NoError(t, n.System().Stop(t.Context()))
		require.Zero(t, w.topic.Lag("g"))
	})
}

// CommandID makes notes with the text "once" duplicates of each other.
func (n Note) CommandID() (id persistence.CommandID) {
	if n.Text == "once" {
		id.Key = n.Text
	}
	return id
}

func TestARepeatedCommandIsNoSignOfANewTopic(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		s := &script{sink: make(chan feed.Sink, 1)}
		w.config.Source, w.stored.RememberCommands = s, 10
		n := w.start()
		f := feed.Fetch{Partition: first, Unread: true}
		for offset, text := range []string{"once", "once", "last"} {
			f.Records = append(f.Records, feed.Record{Partition: first, Offset: int64(offset), Key: []byte("a"), Value: []byte(text)})
		}
		(<-s.sink).Deliver(f)
		w.Until("all records are committed", time.Minute, func() bool { p := s.committed.Load(); return p != nil && p.Offset == 2 })
		require.Equal(t, []string{"once", "last"}, n.notes(t, "a"))
	})
}
