package feed_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

func TestEntitiesOnAllNodesGetTheirRecordsInOrder(t *testing.T) {
	run(t, 4, func(t *testing.T, w *world) {
		w.receive = w.confirm
		for _, text := range numbers(0, 600) {
			for key := range 8 {
				w.append(key, fmt.Sprint("k", key), text)
			}
		}
		nodes := []*node{w.host(), w.host(), w.host()}
		time.Sleep(20 * time.Second) // the shards won't move any more
		for _, n := range nodes {
			w.read(n, "g")
		}
		w.catchUp()
		for key := range 8 {
			require.Equal(t, numbers(0, 600), w.received(fmt.Sprint("k", key)))
		}
	})
}

func TestARewindHasNoSecondEffectAfterPassivation(t *testing.T) {
	for _, snapshotEvery := range []int{0, 3} {
		run(t, 2, func(t *testing.T, w *world) {
			w.shards.PassivateAfter = 2 * time.Second
			w.stored.Snapshots, w.stored.SnapshotEvery, w.stored.DeleteEvents = w.store, snapshotEvery, snapshotEvery > 0
			n, host := w.remote()
			w.append(1, "a", "early") // later, only snapshots contain its position
			w.catchUp()
			w.append(0, "a", numbers(0, 20)...)
			w.catchUp()
			w.Until("the entity is passivated", time.Minute, func() bool { return host.entities.Stats().Entities == 0 })
			w.topic.Rewind("g")
			w.append(0, "a", "late")
			w.catchUp()
			require.Equal(t, append(append([]string{"early"}, numbers(0, 20)...), "late"), n.notes(t, "a"))
			require.EqualValues(t, 22, n.feed.Stats().Confirmed)
			require.EqualValues(t, 21, n.feed.Stats().Duplicates)
		})
	}
}

var first = feed.Partition{Topic: "notes"}

func TestRedeliveredRecordsDoNotBringDeletedDataBack(t *testing.T) {
	run(t, 2, func(t *testing.T, w *world) {
		w.shards.PassivateAfter = 2 * time.Second
		n := w.start()
		w.append(1, "a", "of another partition")
		w.catchUp()
		w.append(0, "a", "secret", "delete", "new")
		w.catchUp()
		w.Until("the entity is passivated", time.Minute, func() bool { return n.entities.Stats().Entities == 0 })
		w.topic.Rewind("g")
		w.catchUp()
		require.Equal(t, []string{"new"}, n.notes(t, "a"))
		require.EqualValues(t, 4, n.feed.Stats().Duplicates)
	})
}

func TestTwoMembersThatBothReadAPartitionCauseOneEffect(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		w.append(0, "a", numbers(0, 200)...)
		n := w.start()
		w.read(w.host(), "zombies")
		w.catchUp()
		w.Until("the other member has ended", time.Minute, func() bool { return w.topic.Lag("zombies") == 0 })
		require.Equal(t, numbers(0, 200), n.notes(t, "a"))
	})
}

func TestFeedsAndRecreatedTopicsHaveTheirOwnPositions(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		n := w.start()
		w.append(0, "a", "1", "2")
		w.catchUp()
		w.topic.Recreate()
		w.append(0, "a", "3")
		w.catchUp()
		w.config.Name = "other"
		w.read(n, "other")
		w.Until("the other feed has caught up", time.Minute, func() bool { return w.topic.Lag("other") == 0 })
		require.Equal(t, []string{"1", "2", "3", "3"}, n.notes(t, "a"))
	})
}

// script is a source that the test drives.
type script struct {
	sink      chan feed.Sink
	committed atomic.Pointer[feed.Progress]
	paused    atomic.Bool
}

func (s *script) Run(ctx context.Context, sink feed.Sink) error {
	sink.Assign(first)
	s.sink <- sink
	<-ctx.Done()
	return nil
}

func (s *script) Commit(_ context.Context, p []feed.Progress) error {
	s.committed.Store(&p[0])
	return nil
}

func (s *script) SetPaused(_ feed.Partition, paused bool) { s.paused.Store(paused) }

func TestEachRecordCountsOnceDespiteGapsMarkersAndReusedOffsets(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		s := &script{sink: make(chan feed.Sink, 1)}
		w.config.Source = s
		n := w.start()
		sink := <-s.sink
		note := func(epoch int32, offset int64, text string) feed.Record {
			return feed.Record{Partition: first, Epoch: epoch, Offset: offset, Key: []byte("a"), Value: []byte(text), Control: text == ""}
		}
		deliver := func(topicID string, want feed.Progress, records ...feed.Record) {
			t.Helper()
			sink.Deliver(feed.Fetch{Partition: first, TopicID: topicID, Records: records, End: want.Offset + 1})
			time.Sleep(10 * time.Second)
			want.Partition, want.TopicID = first, topicID
			require.Equal(t, &want, s.committed.Load())
			require.Equal(t, []feed.PartitionStats{{Partition: first}}, n.feed.Stats().Partitions)
		}
		deliver("x", feed.Progress{Offset: 51}, note(0, 7, "1"), note(0, 50, "2"), note(0, 51, ""))
		deliver("x", feed.Progress{Offset: 51}, note(0, 7, "1"))
		deliver("x", feed.Progress{Offset: 50, Epoch: 1}, note(1, 50, "3")) // the log was truncated
		deliver("y", feed.Progress{Offset: 0}, note(0, 0, "4"))
		require.Equal(t, []string{"1", "2", "3", "4"}, n.notes(t, "a"))
	})
}

func TestOnlyTheConfirmedPrefixIsCommittedAndASlowPartitionIsBounded(t *testing.T) {
	for name, limit := range map[string]feed.Config[Note]{"records": {BufferRecords: 100}, "bytes": {BufferBytes: 10_000}} {
		run(t, 2, func(t *testing.T, w *world) {
			var answers atomic.Bool
			w.receive = func(ctx *actor.Context, id string, n Note) {
				if id != "slow" || answers.Load() {
					w.confirm(ctx, id, n)
				}
			}
			w.config.BufferRecords, w.config.BufferBytes, w.config.LagMax = limit.BufferRecords, limit.BufferBytes, 1000
			w.append(0, "a", "0", "1")
			w.append(0, "slow", "0")
			w.append(0, "a", numbers(2, 2500)...)
			w.append(1, "b", numbers(0, 1500)...)
			n := w.start()
			w.awaitFault(n, component.FeedLagging, "partition notes/0 is 2499 records behind")
			w.awaitFault(n, component.FeedLagging, `entity "slow" hasn't confirmed it with a reply`)
			require.EqualValues(t, 2, w.topic.Committed("g", 0), name)
			require.EqualValues(t, 1500, w.topic.Committed("g", 1), name)
			require.Len(t, w.received("a"), 999, "one fetch")
			answers.Store(true)
			w.catchUp()
			w.awaitHealth(n)
			require.Equal(t, numbers(0, 2500), w.received("a"))
		})
	}
}

func TestAnEntityThatIsSlowerThanTheTimeoutForABatchGetsEachRecordOnce(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		w.receive = func(ctx *actor.Context, id string, n Note) {
			actor.Go(ctx, func(context.Context) (any, error) { time.Sleep(time.Second); return nil, nil }, func(any, error) {
				w.confirm(ctx, id, n)
				ctx.Reply(actor.Failure{Err: errRefused}) // only the first answer counts
			})
		}
		w.append(0, "a", numbers(0, 25)...)
		n := w.start()
		w.catchUp()
		require.Equal(t, numbers(0, 25), w.received("a"))
		require.Zero(t, n.feed.Stats().Retries)
	})
}

func TestRejectedRecordsBecomeDeadLettersBeforeAnythingOvertakesThem(t *testing.T) {
	run(t, 2, func(t *testing.T, w *world) {
		var works atomic.Bool
		w.config.DeadLetter = func(ctx context.Context, rejected []feed.Rejection) error {
			if !works.Load() {
				return errors.New("no such topic")
			}
			return w.deadLetter(ctx, rejected)
		}
		w.config.Decode = func(r *feed.Record) (Note, error) {
			crashOn(Note{string(r.Value)})
			return decode(r)
		}
		w.append(0, "a", "1", "refuse", "2", "unhandled", strings.Repeat("x", 5000), "3")
		w.append(1, "b", "1", "garbage", "panic", "exit", "skip", "2")
		w.topic.Append(1, nil, []byte("no key"))
		n, _ := w.remote()
		w.awaitFault(n, component.FeedLagging, "dead letters can't be stored: no such topic")
		for p, id := range []string{"a", "b"} {
			require.EqualValues(t, 1, w.topic.Committed("g", p))
			require.Equal(t, []string{"1"}, n.notes(t, id))
		}
		works.Store(true)
		w.catchUp()
		w.awaitHealth(n)
		require.Equal(t, []string{"1", "2", "3"}, n.notes(t, "a"))
		require.Equal(t, []string{"1", "2"}, n.notes(t, "b"))
		want := []string{
			`0, offset 1: refused by entity "a": no such notes`, `0, offset 3: refused by entity "a": the entity doesn't handle`,
			`0, offset 4: can't be sent to entity "a"`, "1, offset 1: can't be decoded: not a note", "1, offset 2: can't be decoded: panic: boom",
			"1, offset 3: can't be decoded: the function has called runtime.Goexit", `1, offset 6: invalid entity id ""`,
		}
		require.Len(t, w.deadLetters(), len(want))
		for i, text := range w.deadLetters() {
			require.Contains(t, text, "topic notes, partition "+want[i])
		}
	})
}

func TestASlowStoreOfDeadLettersMakesProgress(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		w.config.DeadLetter = func(ctx context.Context, rejected []feed.Rejection) error {
			select {
			case <-time.After(time.Duration(len(rejected)) * time.Second):
				return w.deadLetter(ctx, rejected)
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		for range 30 {
			w.append(0, "a", "garbage")
		}
		w.start()
		w.catchUp()
		require.Len(t, w.deadLetters(), 30)
	})
}

func TestAStoppedPartitionWaitsForTheOperator(t *testing.T) {
	run(t, 2, func(t *testing.T, w *world) {
		var fixed atomic.Bool
		w.config.Decode = func(r *feed.Record) (Note, error) {
			if fixed.Load() {
				return Note{string(r.Value)}, nil
			}
			return decode(r)
		}
		w.append(0, "a", "1", "garbage", "refuse", "2")
		n := w.start()
		w.awaitFault(n, component.FeedStopped, "topic notes, partition 0, offset 1: can't be decoded: not a note")
		w.append(0, "b", "behind the stop")
		w.append(1, "c", "elsewhere")
		time.Sleep(time.Minute)
		require.Equal(t, []int64{1, 1}, []int64{w.topic.Committed("g", 0), w.topic.Committed("g", 1)})
		require.Empty(t, n.notes(t, "b"))
		require.Empty(t, n.faults(component.FeedLagging))

		fixed.Store(true)
		require.NoError(t, n.feed.Resume(t.Context(), first))
		w.awaitFault(n, component.FeedStopped, "offset 2: refused by entity")
		require.ErrorIs(t, n.feed.Stats().Partitions[0].Stopped, errRefused)
		require.ErrorContains(t, n.feed.Skip(t.Context(), first, 3), "it is stopped at offset 2")
		require.ErrorContains(t, n.feed.Skip(t.Context(), feed.Partition{Topic: "notes", Number: 1}, 0), "isn't stopped")
		require.ErrorContains(t, n.feed.Resume(t.Context(), feed.Partition{Topic: "other"}), "isn't assigned to this node")
		require.NoError(t, n.feed.Skip(t.Context(), first, 2))
		w.catchUp()
		w.awaitHealth(n)
		require.Equal(t, []string{"1", "garbage", "2"}, n.notes(t, "a"))
		require.Equal(t, []string{"behind the stop"}, n.notes(t, "b"))
	})
}

func TestTemporaryFailuresAreRetriedAndNeverRejectARecord(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		failures := []error{nil, fmt.Errorf("busy: %w", feed.ErrTemporary), actor.ErrTimeout, persistence.ErrUnavailable}
		var tries, decodes atomic.Int32
		w.receive = func(ctx *actor.Context, id string, n Note) {
			switch try := int(tries.Add(1)) - 2; {
			case try < 0 || try >= len(failures):
				w.confirm(ctx, id, n)
			case failures[try] == nil:
				panic("boom")
			default:
				ctx.Reply(actor.Failure{Err: failures[try]})
			}
		}
		w.config.DeadLetter, w.config.Timeout = w.deadLetter, time.Hour // so that no failure is detected through the timeout alone
		w.config.Decode = func(r *feed.Record) (Note, error) {
			if decodes.Add(1) == 2 {
				return Note{}, feed.ErrTemporary
			}
			return decode(r)
		}
		w.append(0, "a", "1", "2", "3")
		n, _ := w.remote()
		w.catchUp()
		require.Equal(t, []string{"1", "2", "3"}, w.received("a"))
		require.Empty(t, w.deadLetters())
		require.EqualValues(t, 5, n.feed.Stats().Retries)
	})
}

// doubtful stores every third append, and then reports an error that looks permanent.
type doubtful struct {
	persistence.Journal
	appends atomic.Int32
}

func (d *doubtful) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	err := d.Journal.Append(ctx, id, epoch, events)
	if len(events) > 0 && d.appends.Add(1)%3 == 0 {
		return errors.New("the cable is out")
	}
	return err
}

func TestAWriteInDoubtHasOneEffect(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		w.stored.Journal, w.config.DeadLetter = &doubtful{Journal: w.store}, w.deadLetter
		w.append(0, "a", numbers(0, 10)...)
		n := w.start()
		w.catchUp()
		require.Equal(t, numbers(0, 10), n.notes(t, "a"))
		require.Empty(t, w.deadLetters())
		require.EqualValues(t, 3, n.feed.Stats().Duplicates)
	})
}

func TestAReplacedEntityDoesNotRefuseARecordFromItsOutdatedState(t *testing.T) {
	for _, text := range []string{"refuse", "unhandled"} {
		run(t, 1, func(t *testing.T, w *world) {
			w.config.DeadLetter = w.deadLetter
			n := w.start()
			w.append(0, "a", "1")
			w.catchUp()
			_, err := w.store.Claim(t.Context(), "notebook/a", n.entities.Shards()[0].Epoch.Next())
			require.NoError(t, err)
			w.append(0, "a", text)
			w.awaitFault(n, component.FeedLagging, "fenced")
			require.Empty(t, w.deadLetters())
		})
	}
}

func TestFullMailboxesLoseNoRecord(t *testing.T) {
	run(t, 2, func(t *testing.T, w *world) {
		w.Configure = func(c *clustertest.Config) { c.System.MailboxBytes = 1 << 20 }
		w.receive = w.confirm
		n := w.start()
		w.append(0, "a", "0")
		w.catchUp()
		release := make(chan struct{})
		hog, err := n.System().Spawn("hog", func() actor.Actor { return actor.Func(func(*actor.Context) { <-release }) })
		require.NoError(t, err)
		hog.Tell("")
		time.Sleep(time.Millisecond)
		hog.Tell(make([]byte, 1<<20))
		w.append(0, "a", "1")
		time.Sleep(time.Second)
		require.Greater(t, n.System().MailboxBytes(), int64(1<<20))
		require.Equal(t, numbers(0, 2), w.received("a"), "a record frees memory, so it is never refused")
		close(release)
		time.Sleep(time.Second)
		w.append(0, "a", "2")
		w.catchUp()
		require.Equal(t, numbers(0, 3), w.received("a"))
	})
}

func TestAnEntityCanForwardARecordToAnotherNodeAndSeesItsTrace(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		var worker atomic.Pointer[actor.Location]
		w.receive = func(ctx *actor.Context, _ string, _ Note) { ctx.Forward(ctx.System().RefOf(*worker.Load())) }
		w.config.DeadLetter, w.config.EntityID = w.deadLetter, func(_ *feed.Record, n Note) string { return n.Text[:1] }
		n, _ := w.remote()
		pid, err := n.System().Spawn("worker", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				if note := ctx.Message().(Note); note.Text == "refuse" {
					ctx.Reply(actor.Failure{Err: errRefused})
				} else {
					w.confirm(ctx, "worker", Note{note.Text + " " + string(ctx.Trace())})
				}
			})
		})
		require.NoError(t, err)
		at := pid.Location()
		at.Addr, at.UID = n.Self().Addr, n.Self().UID
		worker.Store(&at)
		w.topic.Append(0, nil, []byte("r1"), feed.Header{Key: "traceparent", Value: []byte("00-trace")})
		w.append(0, "", "refuse", "r2")
		w.catchUp()
		require.Equal(t, []string{"r1 00-trace", "r2 "}, w.received("worker"))
		require.Len(t, w.deadLetters(), 1)
		require.Zero(t, n.feed.Stats().Retries)
	})
}

func TestJoinsAndGracefulStopsRepeatNoRecord(t *testing.T) {
	run(t, 4, func(t *testing.T, w *world) {
		w.receive = func(ctx *actor.Context, id string, n Note) {
			actor.Await(ctx, func(context.Context) (any, error) { time.Sleep(100 * time.Millisecond); return nil, nil }, func(any, error) { w.confirm(ctx, id, n) })
		}
		done := make(chan struct{})
		w.AwaitUp(time.Minute, w.start().Cluster)
		go func() {
			defer close(done)
			for round := range 40 {
				for key := range 8 {
					w.append(key, fmt.Sprint("k", key), numbers(round*5, round*5+5)...)
				}
				time.Sleep(600 * time.Millisecond)
			}
		}()
		time.Sleep(2 * time.Second)
		second := w.start()
		time.Sleep(12 * time.Second)
		require.NotZero(t, second.entities.Stats().Shards)
		w.Stop(second.Cluster)
		<-done
		w.catchUp()
		for key := range 8 {
			require.Equal(t, numbers(0, 200), w.received(fmt.Sprint("k", key)))
		}
	})
}

func TestStopCommitsOrSaysWhyNot(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		w.config.CommitEvery, w.config.Parallelism = time.Hour, 1
		n := w.start()
		w.append(0, "a", "1")
		w.append(0, "b", "1")
		time.Sleep(10 * time.Second)
		require.NoError(t, n.feed.Stop(t.Context()))
		require.Zero(t, w.topic.Lag("g"))
		require.Empty(t, component.All[*feed.Feed](n.System()))

		w.read(n, "g")
		w.append(0, "a", "2")
		time.Sleep(time.Second)
		w.topic.SetDown(true)
		w.awaitFault(n, component.FeedSourceDown, "the broker is down")
		require.ErrorContains(t, n.feed.Stop(t.Context()), `stop feed "notes": commit: the broker is down`)
		w.awaitHealth(n)
	})
}

// unsteady panics in its first run.
type unsteady struct {
	feed.Source
	runs atomic.Int32
}

func (u *unsteady) Run(ctx context.Context, sink feed.Sink) error {
	if u.runs.Add(1) == 1 {
		panic("boom")
	}
	return u.Source.Run(ctx, sink)
}

func TestReadingBeginsWhenTheNodeIsUpAndSurvivesItsSource(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		source := &unsteady{Source: w.topic.Source("g")}
		w.Seeds, w.config.Source, w.config.Backoff = []string{"n1:1"}, source, actor.Backoff{Min: 5 * time.Second}
		w.append(0, "a", "1")
		n := w.start()
		time.Sleep(5 * time.Second)
		require.Zero(t, source.runs.Load())
		w.host()
		w.awaitFault(n, component.FeedSourceDown, "the source has ended: panic: boom")
		w.catchUp()
		w.awaitHealth(n)

		require.NoError(t, w.nodes[1].Down(n.Self().Addr))
		w.Until("the feed has ended with its node", time.Minute, func() bool { return len(component.All[*feed.Feed](n.System())) == 0 })
		require.NoError(t, n.feed.Stop(t.Context()))
	})
}

func TestShardsFollowTheirPartitions(t *testing.T) {
	run(t, 2, func(t *testing.T, w *world) {
		w.config.Colocate = feed.Colocation{Topic: "notes", Partitions: 2}
		w.shards.ShardOf = func(id string) int { return int(id[0]-'0') % 8 }
		for key := range 8 {
			w.append(key/4, fmt.Sprint(key), "x") // some keys are in the wrong partition
		}
		nodes := []*node{w.start(), w.start()}
		w.catchUp()
		time.Sleep(time.Minute)
		for _, n := range nodes {
			require.Len(t, n.entities.Shards(), 4)
			for _, s := range n.entities.Shards() {
				require.EqualValues(t, n.feed.Stats().Partitions[0].Partition.Number, s.Shard%2)
				require.Equal(t, []string{"x"}, n.notes(t, fmt.Sprint(s.Shard)))
			}
		}
	})
}

func TestStartNamesWhatIsWrong(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		n := w.start()
		for want, change := range map[string]func(*feed.Config[Note]){
			"a feed of that name is running":    func(*feed.Config[Note]) {},
			"Config.Name":                       func(c *feed.Config[Note]) { c.Name = "a/b" },
			"Config.Source is nil":              func(c *feed.Config[Note]) { c.Source = nil },
			"Config.Decode is nil":              func(c *feed.Config[Note]) { c.Decode = nil },
			"none may be negative":              func(c *feed.Config[Note]) { c.BufferBytes = -1 },
			"Config.Timeout is 10ns":            func(c *feed.Config[Note]) { c.Timeout = 10 },
			"Config.Backoff.Min":                func(c *feed.Config[Note]) { c.Backoff.Max = time.Second },
			"a topic and its number":            func(c *feed.Config[Note]) { c.Colocate.Topic = "notes" },
			"choose a multiple of the 3 partit": func(c *feed.Config[Note]) { c.Colocate = feed.Colocation{Topic: "notes", Partitions: 3} },
		} {
			cfg := w.config
			cfg.Source = w.topic.Source("g")
			change(&cfg)
			_, err := feed.Start(n.Cluster, n.entities, cfg)
			require.ErrorContains(t, err, want)
		}
		_, err := feed.Start(n.Cluster, (*sharding.Sharding[Note])(nil), w.config)
		require.ErrorContains(t, err, "the entities are nil")
	})
}
