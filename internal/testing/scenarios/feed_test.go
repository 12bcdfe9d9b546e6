package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/feed/feedtest"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

type (
	// meterReading is both a record of the feed and an event. Readings are numbered from 1 across all meters; the
	// number 0 asks for the state.
	meterReading struct{ Number int }
	// meterLog lists the readings of a meter in the order in which they took effect.
	meterLog struct{ Numbers []int }
	meter    struct {
		persistence.Effects[meterLog, meterReading]
	}
)

// Every 13th reading can't be decoded, and the meters refuse every 17th.
func isUndecodable(n int) bool { return n%13 == 0 }
func isRefused(n int) bool     { return n%17 == 0 }

func (m meter) Decide(log meterLog, r meterReading) persistence.Effect[meterLog, meterReading] {
	switch {
	case r.Number == 0:
		return m.None().Then(func(ctx *actor.Context, log meterLog) { ctx.Reply(log) })
	case isRefused(r.Number):
		return m.Refuse(errors.New("implausible"))
	}
	return m.Persist(r)
}

func (meter) Evolve(log meterLog, r meterReading) meterLog {
	return meterLog{append(log.Numbers[:len(log.Numbers):len(log.Numbers)], r.Number)}
}

// metering is a cluster whose meters are fed from a topic.
type metering struct {
	w           *simtest.World
	topic       *feedtest.Topic
	meters      map[*simtest.Node]*sharding.Sharding[meterReading]
	feeds       []*feed.Feed
	deadLetters *simtest.Service[int, bool]
	hasIDs      bool // whether the broker's fetches currently have the topic's id
}

// idSource is a source whose fetches lack the topic's id while m.hasIDs is false, as those of a broker that
// is upgraded or downgraded do. The topic is never created again, so its id stays "0".
type idSource struct {
	feed.Source
	m *metering
}

type idSink struct {
	feed.Sink
	m *metering
}

func (s idSource) Run(ctx context.Context, sink feed.Sink) error {
	return s.Source.Run(ctx, idSink{sink, s.m})
}

func (s idSource) Commit(ctx context.Context, progress []feed.Progress) error {
	for i := range progress {
		progress[i].TopicID = "0"
	}
	return s.Source.Commit(ctx, progress)
}

func (s idSink) Deliver(f feed.Fetch) {
	if !s.m.hasIDs {
		f.TopicID = ""
	}
	s.Sink.Deliver(f)
}

func (m *metering) open(n *simtest.Node, cl *cluster.Cluster) (err error) {
	if err := codec.RegisterAll(cl.System().Registry(), codec.Named[meterReading]("test.MeterReading"), codec.Named[meterLog]("test.MeterLog")); err != nil {
		return err
	}
	store := n.Store()
	m.meters[n], err = sharding.Start(cl, sharding.Config[meterReading]{
		Name: "meter", Shards: 6, PassivateAfter: 2 * time.Second,
		New: func(e *sharding.Entity) actor.Receiver[meterReading] {
			return persistence.New[meterLog, meterReading, meterReading](meter{}, persistence.Config[meterLog]{
				ID: "meter/" + e.ID(), Epoch: e.Epoch(), Journal: store, Snapshots: store, SnapshotEvery: 20,
			})
		},
	})
	if err != nil {
		return err
	}
	// As troupe.EventSourced does, let the feed keep its histories in the entities' journal.
	if _, err := reading.Start(cl.System(), reading.Config{Name: "meter", Life: context.Background(), Persistence: persistence.Config[any]{Journal: store}}); err != nil {
		return err
	}
	f, err := feed.Start(cl, m.meters[n], feed.Config[meterReading]{
		Name: "readings", Source: idSource{m.topic.Source("g"), m}, BufferRecords: 16, Timeout: 3 * time.Second, CommitEvery: 3 * time.Second,
		Decode: func(r *feed.Record) (meterReading, error) {
			number, _ := strconv.Atoi(string(r.Value))
			if isUndecodable(number) {
				return meterReading{}, errors.New("garbled")
			}
			return meterReading{number}, nil
		},
		DeadLetter: func(ctx context.Context, rejected []feed.Rejection) error {
			for _, r := range rejected {
				number, _ := strconv.Atoi(string(r.Record.Value))
				if _, err := m.deadLetters.Call(ctx, number); err != nil {
					return err
				}
			}
			return nil
		},
	})
	if err == nil {
		m.feeds = append(m.feeds, f)
	}
	return err
}

func TestEachRecordOfAFeedHasOneEffectOrIsADeadLetter(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		const meters = 7
		m := &metering{w: w, topic: feedtest.NewTopic("readings", 3), meters: map[*simtest.Node]*sharding.Sharding[meterReading]{}}
		want, wantDead, dead := make([][]int, meters), map[int]bool{}, map[int]bool{}
		m.deadLetters = simtest.NewService(w, "dead-letters", func(number int) (bool, error) { dead[number] = true; return true, nil })
		m.deadLetters.Latency = 300 * time.Millisecond // so that faults interrupt the writes
		nodes, number := w.Fleet(3, simtest.Clustered{Adjust: keepsRoll, Open: m.open}), 0
		w.Until("all are up", 2*time.Minute, w.AllUp(nodes...))
		done := w.Load(simtest.Load{Rate: 3, For: 45 * time.Second, Clients: 4}, func(c *simtest.Client) {
			id := c.Rand().IntN(meters)
			for range 1 + c.Rand().IntN(5) {
				number++
				m.topic.Append(id, fmt.Append(nil, id), fmt.Append(nil, number))
				if isUndecodable(number) || isRefused(number) {
					wantDead[number] = true
				} else {
					want[id] = append(want[id], number)
				}
			}
			switch c.Rand().IntN(60) {
			case 0:
				m.topic.Rewind("g")
			case 1:
				m.topic.SetDown(true)
				c.Sleep(6 * time.Second)
				m.topic.SetDown(false)
			case 2:
				m.hasIDs = !m.hasIDs
			}
		})
		w.SetSwarm(drawn(w))
		w.Chaos(50 * time.Second)
		w.Run(10 * time.Second) // a node that was asked to leave at the last moment still counts as up
		w.Until("all are up again", 5*time.Minute, w.AllUp(nodes...))
		w.Until("the producers have ended", 10*time.Minute, done)
		w.Until("all records are committed", 10*time.Minute, simtest.That(func() bool { return m.topic.Lag("g") == 0 }))

		require.Equal(w.T(), wantDead, dead)
		for id := range meters {
			var log meterLog
			err := errors.New("not asked")
			for try := 0; err != nil; try++ {
				require.Less(w.T(), try, 20, "meter %d doesn't answer: %v", id, err)
				w.Run(time.Duration(try) * time.Second)
				nodes[0].Do(func() {
					log, err = actor.AskAs[meterLog](context.Background(), m.meters[nodes[0]].Ref(fmt.Sprint(id)), meterReading{})
				})
			}
			require.Equal(w.T(), want[id], log.Numbers, "meter %d", id)
		}
		for _, n := range nodes {
			n.Do(func() {
				for _, f := range component.All[*feed.Feed](n.System()) {
					_ = f.Stop(context.Background()) // a rewind may have taken its partitions
				}
			})
		}
		for _, f := range m.feeds {
			w.Sometimes("duplicate records", int(f.Stats().Duplicates))
			w.Sometimes("retried records", int(f.Stats().Retries))
		}
	})
}
