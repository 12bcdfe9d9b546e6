package feed_test

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
)

// historyID is the persistence id of the history of the partition notes/0, for the feed notes and the
// entity type notebook.
const historyID = "troupe.feeds/notebook/0cb0d724893e09c81c04127d0cb38cac"

// reader is a feed whose only partition receives exactly what a test delivers.
type reader struct {
	*node
	w      *world
	source *script
	sink   feed.Sink
}

// onEachKindOfNode runs a test with a feed on the entities' host, and with one on a node that has to reach
// the journal through that host.
func onEachKindOfNode(t *testing.T, test func(t *testing.T, r *reader)) {
	for name, isProxy := range map[string]bool{"on a host": false, "on a node without entities": true} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(t *testing.T, w *world) {
				w.stored.Journal = &faultyHistories{Journal: w.store}
				w.shards.PassivateAfter = 2 * time.Second // so that entities must find their positions in the journal
				n := w.host()
				if isProxy {
					w.shards.ProxyOnly = true
					n = w.host()
				}
				test(t, (&reader{node: n, w: w}).start())
			})
		})
	}
}

func (r *reader) start() *reader {
	r.source = &script{sink: make(chan feed.Sink, 1)}
	r.w.config.Source = r.source
	r.w.read(r.node, "")
	r.sink = <-r.source.sink
	return r
}

func (r *reader) restart() {
	require.NoError(r.w.t, r.feed.Stop(r.w.t.Context()))
	r.start()
}

func settle(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// deliver passes f to the feed, with notes for the entity "a" from the given offset on.
func (r *reader) deliver(f feed.Fetch, offset int64, texts ...string) {
	r.deliverAt(time.Time{}, f, offset, texts...)
}

func (r *reader) deliverAt(written time.Time, f feed.Fetch, offset int64, texts ...string) {
	f.Partition = first
	for i, text := range texts {
		f.Records = append(f.Records, feed.Record{Partition: first, Offset: offset + int64(i), Key: []byte("a"), Value: []byte(text), Time: written})
	}
	r.sink.Deliver(f)
	settle(10 * time.Second)
}

func (r *reader) begin(offset int64, isDefault bool) {
	r.sink.Begin(first, offset, isDefault)
	settle(2 * time.Second)
}

func (r *reader) resume() {
	require.NoError(r.w.t, r.feed.Resume(r.w.t.Context(), first))
	settle(10 * time.Second)
}

func (r *reader) stats() feed.PartitionStats { return r.feed.Stats().Partitions[0] }

func (r *reader) requireNotes(want ...string) {
	r.w.t.Helper()
	require.NoError(r.w.t, r.stats().Stopped)
	require.Equal(r.w.t, want, r.notes(r.w.t, "a"))
}

func (r *reader) faults() *faultyHistories { return r.w.stored.Journal.(*faultyHistories) }

// storedHistories returns the versions of the partition's history that the journal has.
func (w *world) storedHistories() (all []persistence.Event) {
	for e, err := range w.store.Replay(w.t.Context(), historyID, 1, persistence.SeqMax) {
		require.NoError(w.t, err)
		all = append(all, e)
	}
	return all
}

// storeHistory makes payload the newest version of the partition's history.
func (w *world) storeHistory(payload string) {
	highest, err := w.store.HighestSeq(w.t.Context(), historyID)
	require.NoError(w.t, err)
	event := persistence.Event{Seq: highest + 1, Name: journals.HandledName, Payload: []byte(payload)}
	require.NoError(w.t, w.store.Append(w.t.Context(), historyID, actor.Epoch{}, []persistence.Event{event}))
}

// faultyHistories is a journal in which only the histories of feeds can fail.
type faultyHistories struct {
	persistence.Journal
	isDown, isReadOnly, isHanging atomic.Bool
	beforeAppend                  atomic.Pointer[func()] // is called once
}

func (j *faultyHistories) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	if id == historyID && j.isDown.Load() {
		return func(yield func(persistence.Event, error) bool) {
			yield(persistence.Event{}, persistence.ErrUnavailable)
		}
	}
	return j.Journal.Replay(ctx, id, from, to)
}

func (j *faultyHistories) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if id != historyID {
		return j.Journal.Append(ctx, id, epoch, events)
	}
	if j.isHanging.Load() {
		<-ctx.Done()
	}
	if j.isReadOnly.Load() {
		return fmt.Errorf("%w: read-only", persistence.ErrUnavailable)
	}
	if f := j.beforeAppend.Swap(nil); f != nil {
		(*f)()
	}
	return j.Journal.Append(ctx, id, epoch, events)
}

var (
	withoutID = feed.Fetch{}
	withID    = feed.Fetch{TopicID: "x"}
)

func TestATopicKeepsItsPositionsWhenItGainsOrLosesItsID(t *testing.T) {
	for _, ids := range [][]string{{"", "x", "", "x"}, {"x", "", "x", ""}} {
		onEachKindOfNode(t, func(t *testing.T, r *reader) {
			for i, id := range ids {
				r.deliver(feed.Fetch{TopicID: id}, 0, numbers(0, i+1)...)
				r.requireNotes(numbers(0, i+1)...)
				r.restart()
			}
		})
	}
}

func TestARecordWithoutEventsIsNotDecidedAgainAfterItsTopicGainsAnID(t *testing.T) {
	onEachKindOfNode(t, func(t *testing.T, r *reader) {
		r.deliver(withoutID, 0, "?")
		r.restart()
		r.deliver(withID, 0, "the same record, which would now store an event")
		require.Empty(t, r.notes(t, "a"))
		require.EqualValues(t, 1, r.feed.Stats().Duplicates)
	})
}

// A node of release 0.11 has no history, and derives the name of the positions from its first fetch alone.
// A feed whose history is unusable does the same, so it stands in for such a node.
func TestPositionsAreFoundByASenderThatKnowsOnlyOneName(t *testing.T) {
	for _, whileRunning := range []bool{false, true} {
		for _, old := range []feed.Fetch{withoutID, withID} {
			onEachKindOfNode(t, func(t *testing.T, r *reader) {
				r.deliver(withoutID, 0, "0")
				if !whileRunning {
					r.restart()
				}
				r.deliver(withID, 1, "1")
				r.restart()
				r.w.storeHistory("damaged")
				r.deliver(old, 0, "0", "1", "2")
				r.requireNotes("0", "1", "2")
			})
		}
	}
}

func TestARecreatedTopicNeverInheritsPositions(t *testing.T) {
	written := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		seesID  bool
		fetch   feed.Fetch
		written time.Time
	}{
		"the old topic had an id":        {true, feed.Fetch{TopicID: "y"}, written},
		"the new topic is shorter":       {false, feed.Fetch{TopicID: "y", Unread: true, End: 1}, written},
		"the new topic's record is late": {false, feed.Fetch{TopicID: "y", Unread: true, End: 100}, written.Add(time.Second)},
	} {
		t.Run(name, func(t *testing.T) {
			onEachKindOfNode(t, func(t *testing.T, r *reader) {
				r.deliverAt(written, withoutID, 0, "0", "1", "2")
				if c.seesID {
					r.deliver(withID, 3, "skip")
				}
				r.restart()
				r.deliverAt(c.written, c.fetch, 0, "new")
				r.restart()
				r.deliver(withoutID, 0, "new", "newer") // from a broker that isn't upgraded yet
				r.requireNotes("0", "1", "2", "new", "newer")
			})
		})
	}
}

func TestAPartitionStopsIfATopicThatGainsAnIDMayBeNew(t *testing.T) {
	written := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		fetch   feed.Fetch
		written time.Time
	}{
		"the records fit, but the group has no offset":  {feed.Fetch{TopicID: "x", Unread: true, End: 3}, written},
		"the group has an offset, but a record is late": {feed.Fetch{TopicID: "x", End: 3}, written.Add(time.Second)},
	} {
		t.Run(name, func(t *testing.T) {
			onEachKindOfNode(t, func(t *testing.T, r *reader) {
				r.deliverAt(written, withoutID, 0, "0", "1")
				for range 2 {
					r.restart()
					r.deliverAt(c.written, c.fetch, 0, "0", "1", "2")
					require.ErrorContains(t, r.stats().Stopped, "If it is the same topic, resume the partition")
					require.Equal(t, []string{"0", "1"}, r.notes(t, "a"))
				}
				r.resume()
				r.requireNotes("0", "1", "2")
			})
		})
	}
}

func TestAPartitionStopsUntilAnOperatorAcceptsAGap(t *testing.T) {
	for name, begins := range map[string]bool{"the source calls Begin": true, "the source only sets Unread": false} {
		t.Run(name, func(t *testing.T) {
			onEachKindOfNode(t, func(t *testing.T, r *reader) {
				continueAfterGap := func() {
					r.restart()
					if begins {
						r.begin(4, true)
					}
					r.deliver(feed.Fetch{TopicID: "x", Unread: true}, 4, "4")
				}
				r.deliver(withID, 0, "0", "1")
				for range 2 { // the partition's next owner stops too
					continueAfterGap()
					settle(2 * time.Minute)
					r.w.awaitFault(r.node, component.FeedStopped, "the records from 2 to 3 may be unread")
					require.True(t, r.source.paused.Load())
					require.False(t, r.stats().Skippable)
					require.Nil(t, r.source.committed.Load())
					require.Equal(t, []string{"0", "1"}, r.notes(t, "a"))
				}
				require.ErrorContains(t, r.feed.Skip(t.Context(), first, 4), "not because of a record")

				r.resume()
				r.w.awaitHealth(r.node)
				require.False(t, r.source.paused.Load())
				r.requireNotes("0", "1", "4")
				continueAfterGap()
				r.requireNotes("0", "1", "4")
			})
		})
	}
}

func TestAnOperatorSeesAGapEvenIfTheTopicIsUnclearToo(t *testing.T) {
	onEachKindOfNode(t, func(t *testing.T, r *reader) {
		r.deliver(withoutID, 0, "0")
		r.restart()
		r.deliver(feed.Fetch{TopicID: "x", Unread: true}, 3, "3")
		require.ErrorContains(t, r.stats().Stopped, "the records from 1 to 2 may be unread")
		require.ErrorContains(t, r.stats().Stopped, "the topic has gained an id")
	})
}

func TestAGapIsNoticedInAPartitionThatHasNeverHadARecord(t *testing.T) {
	onEachKindOfNode(t, func(t *testing.T, r *reader) {
		r.begin(7, true)
		r.restart()
		r.begin(9, true)
		require.ErrorContains(t, r.stats().Stopped, "the records from 7 to 8 may be unread")
		r.resume()
		r.restart()
		r.begin(9, true)
		require.NoError(t, r.stats().Stopped, "the operator's decision is stored")
	})
}

func TestAGapIsNoticedAtTheStartOfARecreatedTopic(t *testing.T) {
	onEachKindOfNode(t, func(t *testing.T, r *reader) {
		r.deliver(withID, 0, numbers(0, 5)...)
		r.restart()
		r.begin(2, true)
		r.deliver(feed.Fetch{TopicID: "y", Unread: true}, 2, "new")
		require.ErrorContains(t, r.stats().Stopped, "the records from 0 to 1 may be unread")
	})
}

func TestAPartitionWithoutAGapContinues(t *testing.T) {
	for name, c := range map[string]struct {
		begin, first int64
		isDefault    bool
	}{
		"only read records have expired":          {2, 2, true},
		"compaction has removed the next records": {2, 9, true},
		"an operator has moved the offset":        {9, 9, false},
	} {
		t.Run(name, func(t *testing.T) {
			onEachKindOfNode(t, func(t *testing.T, r *reader) {
				r.deliver(withID, 0, "0", "1")
				r.restart()
				r.begin(c.begin, c.isDefault)
				r.deliver(feed.Fetch{TopicID: "x", Unread: c.isDefault}, c.first, "next")
				r.requireNotes("0", "1", "next")
			})
		})
	}
}

func TestTheProgressIsSavedEachMinuteAndLeavesOneEvent(t *testing.T) {
	onEachKindOfNode(t, func(t *testing.T, r *reader) {
		const minutes = 5
		for offset := range int64(minutes * 6) {
			r.deliver(withID, offset, "skip")
		}
		settle(3 * time.Minute) // an idle partition writes nothing
		stored := r.w.storedHistories()
		require.Len(t, stored, 1)
		require.InDelta(t, 1+minutes, stored[0].Seq, 1)
		require.Equal(t, journals.HandledName, stored[0].Name, "projections skip events of this name")
		require.Equal(t, "\x01\x01x\x00\x3c\x00\x00", string(stored[0].Payload))

		r.sink.Assign(first) // as after a crash, nothing more is saved
		r.begin(minutes*6, true)
		require.NoError(t, r.stats().Stopped)
	})
}

func TestAStoredHistoryIsReadWithFieldsOfALaterRelease(t *testing.T) {
	onEachKindOfNode(t, func(t *testing.T, r *reader) {
		r.w.storeHistory("\x01\x01x\x01\x0a\x04\x02" + "a newer field")
		r.begin(6, true)
		require.ErrorContains(t, r.stats().Stopped, "the records from 5 to 5 may be unread")
	})
}

func TestALateSaveOfAFormerOwnerTakesNothingBack(t *testing.T) {
	for name, rival := range map[string]string{
		"the new owner is further":        "\x01\x01x\x00\x3c\x00\x00",
		"the new owner reads a new topic": "\x02\x01y\x00\x02\x00\x00",
	} {
		t.Run(name, func(t *testing.T) {
			onEachKindOfNode(t, func(t *testing.T, r *reader) {
				r.deliver(withID, 0, "0", "1")
				r.faults().beforeAppend.Store(new(func() { r.w.storeHistory(rival) }))
				r.restart()
				require.Equal(t, rival, string(slices.MaxFunc(r.w.storedHistories(), func(a, b persistence.Event) int { return int(a.Seq) - int(b.Seq) }).Payload))
				require.Nil(t, r.faults().beforeAppend.Load())
			})
		})
	}
}

func TestASaveIsRepeatedIfAFormerOwnerHasJustWritten(t *testing.T) {
	onEachKindOfNode(t, func(t *testing.T, r *reader) {
		r.deliver(withID, 0, "0", "1")
		r.faults().beforeAppend.Store(new(func() { r.w.storeHistory("\x01\x01x\x00\x02\x00\x00") }))
		r.restart()
		r.begin(2, true)
		require.NoError(t, r.stats().Stopped)
		require.Len(t, r.w.storedHistories(), 1)
	})
}

func TestAPartitionWaitsVisiblyUntilItsHistoryCanBeReadAndStored(t *testing.T) {
	for _, verb := range []string{"read from", "stored in"} {
		t.Run(verb, func(t *testing.T) {
			onEachKindOfNode(t, func(t *testing.T, r *reader) {
				r.deliver(withoutID, 0, "0")
				r.restart()
				fault := &r.faults().isDown
				if strings.HasPrefix(verb, "stored") {
					fault = &r.faults().isReadOnly
				}
				fault.Store(true)
				for range 2 {
					r.restart()
					r.deliver(withID, 0, "0", "1")
					r.w.awaitFault(r.node, component.FeedLagging, "its history can't be "+verb)
					require.False(t, r.stats().Skippable)
					r.requireNotes("0")
				}
				fault.Store(false)
				r.w.awaitHealth(r.node)
				settle(10 * time.Second)
				r.requireNotes("0", "1")
			})
		})
	}
}

func TestAFailedSaveOfTheProgressHoldsUpNeitherRecordsNorTheStop(t *testing.T) {
	onEachKindOfNode(t, func(t *testing.T, r *reader) {
		r.deliver(withID, 0, "0")
		r.faults().isHanging.Store(true)
		settle(time.Minute)
		r.deliver(withID, 1, "1")
		r.requireNotes("0", "1")
		began := time.Now()
		require.NoError(t, r.feed.Stop(t.Context()))
		require.LessOrEqual(t, time.Since(began), 4*time.Second)
		require.EqualValues(t, 1, r.source.committed.Load().Offset)
	})
}

func TestAnEntityKeepsItsPositionsInThousandsOfPartitions(t *testing.T) {
	short.Skip(t, "it starts thousands of partitions")
	const partitions = 4200
	run(t, partitions, func(t *testing.T, w *world) {
		w.shards.PassivateAfter = time.Second
		for p := range partitions {
			w.append(p, "a", "note")
		}
		n := w.start()
		for range 2 {
			w.catchUp()
			settle(3 * time.Second)
			require.EqualValues(t, partitions, n.feed.Stats().Confirmed)
			w.topic.Rewind("g")
		}
	})
}
