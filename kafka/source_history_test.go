package kafka_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/kafka/internal/kafkatest"
	"github.com/troupe-go/troupe/testkit"
)

// reconnect replaces the test's own client, which has cached the broker's versions and the topic's id.
func (in *inbox) reconnect() {
	in.client = in.broker.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(100))
}

// rewind sets the stopped group's offset in partition 0.
func (in *inbox) rewind(offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(in.cfg.Topics[0], 0, offset, -1)
	testkit.Eventually(in.t, consumeWithin, func() error {
		return kadm.NewClient(in.client).CommitAllOffsets(in.t.Context(), in.cfg.Group, offsets)
	})
}

func (in *inbox) deleteRecordsBefore(partition int32, offset int64) {
	var before kadm.Offsets
	before.AddOffset(in.cfg.Topics[0], partition, offset, -1)
	deleted, err := kadm.NewClient(in.client).DeleteRecords(in.t.Context(), before)
	require.NoError(in.t, errors.Join(err, deleted.Error()))
}

// awaitStop waits until a partition has stopped, and returns the reason.
func (in *inbox) awaitStop(partition int32) (cause error) {
	in.t.Helper()
	in.until(fmt.Sprintf("partition %d has stopped", partition), func() bool {
		for _, p := range in.feed.Stats().Partitions {
			if p.Partition.Number == partition {
				cause = p.Stopped
			}
		}
		return cause != nil
	})
	return cause
}

func (in *inbox) resume(partition int32) {
	require.NoError(in.t, in.feed.Resume(in.t.Context(), feed.Partition{Topic: in.cfg.Topics[0], Number: partition}))
}

// readTwoRecords starts a feed, and waits until it has committed two records of the entity "a" in partition 0.
func readTwoRecords(t *testing.T, b *kafkatest.Broker, opts ...kgo.Opt) *inbox {
	in := newInbox(t, b)
	in.cfg.Client = append(in.cfg.Client, opts...)
	in.start().awaitCommit(0, 0)
	in.awaitCommit(1, 0)
	in.produce(0, "a", "1", "2")
	in.awaitCommit(0, 2)
	return in
}

// The cases share the broker, because a real one takes long to start and to upgrade.
func TestRecordsHaveOneEffectThroughAnUpgradeOfTheBroker(t *testing.T) {
	t.Parallel()
	b := kafkatest.Old(t)
	stopped, running, recreated, regrouped := readTwoRecords(t, b), readTwoRecords(t, b), readTwoRecords(t, b), readTwoRecords(t, b)
	for _, in := range []*inbox{stopped, recreated, regrouped} {
		require.NoError(t, in.feed.Stop(t.Context()))
	}
	b.Upgrade()

	t.Log("the feed was stopped, and reads old records again")
	stopped.reconnect()
	stopped.rewind(1)
	stopped.produce(0, "a", "3")
	stopped.restart()
	stopped.awaitCommit(0, 3)
	require.Equal(t, "123", stopped.text("a"))
	require.EqualValues(t, 1, stopped.feed.Stats().Duplicates)

	t.Log("the feed has run during the upgrade, and is rewound later")
	running.reconnect()
	running.produce(0, "b", "3")
	running.awaitCommit(0, 3)
	require.NoError(t, running.feed.Stop(t.Context()))
	running.rewind(0)
	running.restart()
	running.awaitCommit(0, 3)
	require.Equal(t, "12 3", running.text("a")+" "+running.text("b"))

	t.Log("the topic is created again, and grows beyond the old offset")
	recreated.reconnect()
	_, err := kadm.NewClient(recreated.client).DeleteTopic(t.Context(), recreated.cfg.Topics[0])
	require.NoError(t, err)
	testkit.Eventually(t, consumeWithin, func() error { // the deletion takes a moment
		_, err := kadm.NewClient(recreated.client).CreateTopic(t.Context(), 2, 1, nil, recreated.cfg.Topics[0])
		return err
	})
	recreated.reconnect()
	recreated.produce(0, "a", "3", "4", "5")
	recreated.restart()
	recreated.awaitCommit(0, 3)
	require.Equal(t, "12345", recreated.text("a"))

	t.Log("the topic is the same, but the group is new")
	regrouped.reconnect()
	regrouped.cfg.Group = kafkatest.Name("group")
	regrouped.produce(0, "a", "3")
	regrouped.restart()
	require.ErrorContains(t, regrouped.awaitStop(0), "If it is the same topic, resume the partition")
	regrouped.resume(0)
	regrouped.awaitCommit(0, 3)
	require.Equal(t, "123", regrouped.text("a"))
}

// The cases share the broker, because a real one needs a minute to forget the offsets.
func TestAFeedWhoseOffsetsHaveExpiredStopsOnlyAtAGap(t *testing.T) {
	t.Parallel()
	b := kafkatest.Forgetful(t)
	intact, gapped, atEnd := readTwoRecords(t, b), readTwoRecords(t, b), readTwoRecords(t, b, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))
	all := []*inbox{intact, gapped, atEnd}
	for _, in := range all {
		require.NoError(t, in.feed.Stop(t.Context()))
		in.produce(0, "a", "3", "4")
	}
	intact.deleteRecordsBefore(0, 1)
	gapped.deleteRecordsBefore(0, 3)
	gapped.produce(1, "b", "lost")
	gapped.deleteRecordsBefore(1, 1)
	for _, in := range all {
		b.ExpireOffsets(in.cfg.Group)
	}

	t.Log("only a record that the feed has read was deleted")
	intact.restart()
	intact.awaitCommit(0, 4)
	require.Equal(t, "1234", intact.text("a"))

	t.Log("unread records were deleted, even in a partition that was empty before and is empty again")
	for range 2 { // the commit of the starting offsets must not hide the gap from the next owner
		require.NoError(t, gapped.feed.Stop(t.Context()))
		gapped.restart()
		require.ErrorContains(t, gapped.awaitStop(0), "the records from 2 to 2 may be unread")
		require.ErrorContains(t, gapped.awaitStop(1), "the records from 0 to 0 may be unread")
	}
	require.Equal(t, "12", gapped.text("a"))
	gapped.resume(0)
	gapped.awaitCommit(0, 4)
	require.Equal(t, "124", gapped.text("a"))

	t.Log("the start rule would skip records that the broker still has")
	atEnd.restart()
	require.ErrorContains(t, atEnd.awaitStop(0), "the records from 2 to 3 may be unread")
	require.NoError(t, atEnd.feed.Stop(t.Context()))
	atEnd.rewind(2)
	atEnd.restart()
	atEnd.awaitCommit(0, 4)
	require.Equal(t, "1234", atEnd.text("a"))
}
