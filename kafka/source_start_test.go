package kafka_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/kafka/internal/kafkatest"
)

func TestTheStartingPositionIsCommittedOnAssignment(t *testing.T) {
	past := time.Now().Add(-time.Hour)
	for name, c := range map[string]struct {
		start kgo.Offset
		want  int64
	}{
		"start":    {kgo.NewOffset().AtStart(), 0},
		"end":      {kgo.NewOffset().AtEnd(), 3},
		"relative": {kgo.NewOffset().AtEnd().Relative(-1), 2},
		"exact":    {kgo.NewOffset().At(1), 1},
		"time":     {kgo.NewOffset().AfterMilli(past.Add(time.Minute).UnixMilli()), 1},
		"lookback": {kgo.LookbackOffset(time.Second), 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := newInbox(t, kafkatest.Start(t))
			for i := range 3 {
				in.send(&kgo.Record{Value: []byte("without a key, so the partition stops"), Timestamp: past.Add(time.Duration(i) * time.Minute)})
			}
			in.cfg.Client = append(in.cfg.Client, kgo.ConsumeStartOffset(c.start))
			in.start().awaitCommit(0, c.want)
			in.awaitCommit(1, 0)
		})
	}
}

func TestTheIsolationLevelDecidesWhereAPartitionEnds(t *testing.T) {
	for name, c := range map[string]struct {
		level kgo.IsolationLevel
		end   int64
	}{"committed": {kgo.ReadCommitted(), 1}, "uncommitted": {kgo.ReadUncommitted(), 3}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := newInbox(t, kafkatest.Start(t))
			in.produce(0, "a", "committed")
			plain := in.client
			in.client = in.broker.Client(kgo.TransactionalID(kafkatest.Name("tx")), kgo.TransactionTimeout(5*time.Minute),
				kgo.RecordPartitioner(kgo.ManualPartitioner()))
			require.NoError(t, in.client.BeginTransaction())
			in.produce(0, "a", "open")
			in.produce(0, "a", "open")
			in.client = plain
			in.cfg.Client = append(in.cfg.Client, kgo.FetchIsolationLevel(c.level), kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))
			in.start().awaitCommit(0, c.end)
			require.Empty(t, in.text("a"))
		})
	}
}

func TestAFeedThatStartsAtTheEndReadsEveryLaterRecord(t *testing.T) {
	t.Parallel()
	in := newInbox(t, kafkatest.Start(t))
	in.cfg.Client = append(in.cfg.Client, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))
	in.produce(0, "a", "history")
	in.start().awaitCommit(0, 1)
	require.NoError(t, in.feed.Stop(t.Context()))
	_, err := kadm.NewClient(in.client).UpdatePartitions(t.Context(), 3, in.cfg.Topics[0])
	require.NoError(t, err)
	in.until("the added partition takes records", func() bool {
		client := in.broker.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		defer client.Close()
		return client.ProduceSync(t.Context(), &kgo.Record{Topic: in.cfg.Topics[0], Partition: 2, Key: []byte("b"), Value: []byte("added")}).FirstErr() == nil
	})
	in.produce(0, "a", "later")
	in.restart()
	in.awaitCommit(0, 2)
	in.awaitCommit(2, 1)
	require.Equal(t, []string{"later", "added"}, []string{in.text("a"), in.text("b")})
}

func TestWithoutTopicIDsAPartitionStopsInsteadOfSkippingNewRecords(t *testing.T) {
	t.Parallel()
	in := newInbox(t, kafkatest.Fake(t))
	in.cfg.Client = append(in.cfg.Client, kgo.MaxVersions(kversion.V2_7_0()))
	in.produce(0, "a", "old")
	in.start().awaitCommit(0, 1)
	require.NoError(t, in.feed.Stop(t.Context()))
	in.cfg.Group = kafkatest.Name("group") // to an entity, a new group and a new topic look the same
	in.restart()
	in.until("the partition stops", func() bool {
		partitions := in.feed.Stats().Partitions
		return len(partitions) > 0 && strings.Contains(fmt.Sprint(partitions[0].Stopped), "rename the feed")
	})
	in.awaitCommit(0, 0)
	require.NoError(t, in.feed.Resume(t.Context(), feed.Partition{Topic: in.cfg.Topics[0]}))
	in.awaitCommit(0, 1)
	require.Equal(t, "old", in.text("a"))
}

func TestTheTopicDecidesWhetherADeadLetterIsTooLarge(t *testing.T) {
	t.Parallel()
	b := kafkatest.Start(t)
	in, large := newInbox(t, b), map[string]*string{"max.message.bytes": new("4000000")}
	in.client = b.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(4_000_000))
	in.cfg.Topics, in.cfg.DeadLetterTopic = []string{kafkatest.Name("topic")}, kafkatest.Name("letters")
	b.CreateTopic(in.cfg.Topics[0], 1, large)
	b.CreateTopic(in.cfg.DeadLetterTopic, 1, large)
	in.send(&kgo.Record{Value: make([]byte, 2<<20)})
	in.start().awaitCommit(0, 1)
	require.Equal(t, 2<<20, len(b.Read(in.cfg.DeadLetterTopic)[0].Value))
}

func TestDeadLettersAreSentInBatchesOfTheUsualSize(t *testing.T) {
	t.Parallel()
	in := newInbox(t, kafkatest.Fake(t))
	in.cfg.DeadLetterTopic = in.broker.Topic(1)
	in.cfg.Client = append(in.cfg.Client, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range 12 {
		in.send(&kgo.Record{Value: make([]byte, 400_000)})
	}
	var oversized atomic.Bool
	in.broker.Cluster.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		in.broker.Cluster.KeepControl()
		if len(r.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records) > 1<<20 {
			oversized.Store(true)
		}
		return nil, nil, false
	})
	in.start().awaitCommit(0, 12)
	require.False(t, oversized.Load())
}
