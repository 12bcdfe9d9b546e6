package kafka_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/feed/feedtest"
	"github.com/troupe-go/troupe/kafka"
	"github.com/troupe-go/troupe/kafka/internal/kafkatest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// consumeWithin only guards against a test that hangs.
const consumeWithin = 3 * time.Minute

// Line is the command and the event of the consumer's tests; the state is all lines.
type Line struct{ Text string }

type diary struct {
	persistence.Effects[Line, Line]
}

func (d diary) Decide(all Line, l Line) persistence.Effect[Line, Line] {
	switch {
	case l.Text == "?":
		return d.None().Then(func(ctx *actor.Context, _ Line) { ctx.Reply(all) })
	case strings.HasPrefix(l.Text, "refuse"):
		return d.Refuse(errors.New("not today"))
	}
	return d.Persist(l)
}

func (diary) Evolve(all Line, l Line) Line { return Line{all.Text + l.Text} }

func decodeLine(r *feed.Record) (Line, error) {
	if r.Value == nil {
		return Line{"<tombstone>"}, nil
	}
	return Line{string(r.Value)}, nil
}

// inbox is a node whose entities are fed from a topic.
type inbox struct {
	*troupetest.Node
	t        *testing.T
	broker   *kafkatest.Broker
	client   *kgo.Client
	cfg      kafka.SourceConfig
	feed     *feed.Feed
	entities *troupe.Entities[Line]
}

func sourceConfig(b *kafkatest.Broker, topic string, opts ...kgo.Opt) kafka.SourceConfig {
	return kafka.SourceConfig{Brokers: []string{b.Addr()}, Group: kafkatest.Name("group"), Topics: []string{topic}, Client: append([]kgo.Opt{
		kgo.MetadataMinAge(10 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }),
		kgo.HeartbeatInterval(100 * time.Millisecond), kgo.FetchMaxWait(50 * time.Millisecond),
	}, opts...)}
}

func newInbox(t *testing.T, b *kafkatest.Broker) *inbox {
	return &inbox{t: t, broker: b, client: b.Client(kgo.RecordPartitioner(kgo.ManualPartitioner())), cfg: sourceConfig(b, b.Topic(2))}
}

func (in *inbox) feedConfig() feed.Config[Line] {
	return feed.Config[Line]{CommitEvery: 20 * time.Millisecond, Backoff: actor.Backoff{Min: 10 * time.Millisecond, Max: 100 * time.Millisecond}}
}

func (in *inbox) start() *inbox {
	in.Node = troupetest.Start(in.t, func(n *troupe.Node) (err error) {
		if err := n.Register(troupe.Named[Line]("test.Line.v1")); err != nil {
			return err
		}
		if in.entities, err = troupe.EventSourced(n, "diary", diary{}); err != nil {
			return err
		}
		in.feed, err = kafka.Consume(n, "lines", in.entities, decodeLine, in.cfg, in.feedConfig())
		return err
	})
	return in
}

// restart starts the stopped feed again, with further options.
func (in *inbox) restart(opts ...kgo.Opt) *kafka.Source {
	cfg := in.cfg
	cfg.Client = slices.Concat(cfg.Client, opts)
	source, err := kafka.NewSource(cfg)
	require.NoError(in.t, err)
	c := in.feedConfig()
	c.Name, c.Source, c.Decode = "lines", source, decodeLine
	in.feed, err = feed.Start(in.Cluster(), in.entities, c)
	require.NoError(in.t, err)
	return source
}

func (in *inbox) produce(partition int32, key string, texts ...string) {
	for _, text := range texts {
		in.send(&kgo.Record{Partition: partition, Key: []byte(key), Value: []byte(text)})
	}
}

func (in *inbox) send(r *kgo.Record) {
	r.Topic = in.cfg.Topics[0]
	require.NoError(in.t, in.client.ProduceSync(in.t.Context(), r).FirstErr())
}

func (in *inbox) until(what string, holds func() bool) {
	in.t.Helper()
	testkit.Eventually(in.t, consumeWithin, func() error {
		if holds() {
			return nil
		}
		return fmt.Errorf("want that %s: %+v", what, in.feed.Stats())
	})
}

func (in *inbox) awaitCommit(partition int32, offset int64) {
	in.t.Helper()
	in.until(fmt.Sprintf("partition %d is committed at %d", partition, offset), func() bool {
		offsets, _ := kadm.NewClient(in.client).FetchOffsets(in.t.Context(), in.cfg.Group)
		committed, found := offsets.Lookup(in.cfg.Topics[0], partition)
		return found && committed.At == offset
	})
}

func (in *inbox) text(id string) string {
	all, err := actor.AskAs[Line](in.t.Context(), in.entities.Ref(id), Line{"?"})
	require.NoError(in.t, err)
	return all.Text
}

func TestRecordsHaveOneEffectThroughARewind(t *testing.T) {
	t.Parallel()
	in := newInbox(t, kafkatest.Start(t))
	in.produce(0, "a", "1", "2")
	in.produce(1, "b", "3")
	in.send(&kgo.Record{Key: []byte("a")})
	in.start().awaitCommit(0, 3)
	in.awaitCommit(1, 1)
	require.NoError(t, in.feed.Stop(t.Context()))

	var start kadm.Offsets
	start.AddOffset(in.cfg.Topics[0], 0, 0, -1)
	require.NoError(t, kadm.NewClient(in.client).CommitAllOffsets(t.Context(), in.cfg.Group, start), "only a group without members can be rewound")
	in.produce(0, "a", "4")
	in.restart()
	in.awaitCommit(0, 4)
	require.Equal(t, "12<tombstone>4", in.text("a"))
	require.Equal(t, "3", in.text("b"))
	require.EqualValues(t, 3, in.feed.Stats().Duplicates)
}

func TestTheSourceConforms(t *testing.T) {
	t.Parallel()
	feedtest.Run(t, func(t *testing.T) feedtest.Broker {
		in := newInbox(t, kafkatest.Start(t))
		return feedtest.Broker{
			Topic: in.cfg.Topics[0],
			NewSource: func() feed.Source {
				source, err := kafka.NewSource(in.cfg)
				require.NoError(t, err)
				return source
			},
			Append: func(partition int32, key, value []byte, headers ...feed.Header) {
				r := &kgo.Record{Partition: partition, Key: key, Value: value}
				for _, h := range headers {
					r.Headers = append(r.Headers, kgo.RecordHeader(h))
				}
				in.send(r)
			},
		}
	})
}

func TestRejectedRecordsAreCommittedOnlyAfterTheirDeadLetters(t *testing.T) {
	t.Parallel()
	in := newInbox(t, kafkatest.Start(t))
	in.cfg.DeadLetterTopic = kafkatest.Name("dead")
	in.produce(0, "a", "1")
	in.send(&kgo.Record{Key: []byte("a"), Value: []byte("refuse"), Headers: []kgo.RecordHeader{{Key: "own", Value: []byte("header")}}})
	in.produce(0, "a", "refuse"+noise(20_000), "2")
	in.send(&kgo.Record{Value: []byte("no key")})
	in.start().until("the missing topic is retried", func() bool { return in.feed.Stats().Retries > 0 })
	require.Zero(t, in.feed.Stats().DeadLetters)
	in.awaitCommit(0, 1)

	in.broker.CreateTopic(in.cfg.DeadLetterTopic, 1, map[string]*string{"max.message.bytes": new("2000")})
	in.awaitCommit(0, 5)
	require.Equal(t, "12", in.text("a"))
	letters := map[string]*kgo.Record{}
	for _, r := range in.broker.Read(in.cfg.DeadLetterTopic) {
		letters[headersOf(r)[kafka.HeaderOriginOffset]] = r
	}
	require.Len(t, letters, 3)
	require.Equal(t, "a=refuse", fmt.Sprintf("%s=%s", letters["1"].Key, letters["1"].Value))
	require.Equal(t, map[string]string{
		"own": "header", kafka.HeaderOriginTopic: in.cfg.Topics[0], kafka.HeaderOriginPartition: "0", kafka.HeaderOriginOffset: "1",
		kafka.HeaderOriginGroup: in.cfg.Group, "troupe-error": `refused by entity "a": not today`,
	}, headersOf(letters["1"]))
	require.NotEmpty(t, headersOf(letters["2"])["troupe-omitted"])
	require.Contains(t, headersOf(letters["4"])["troupe-error"], "invalid entity id")
}

func TestOnlyCommittedTransactionsHaveAnEffectAndLeaveNoLag(t *testing.T) {
	t.Parallel()
	in := newInbox(t, kafkatest.Start(t))
	plain := in.client
	in.client = in.broker.Client(kgo.TransactionalID(kafkatest.Name("tx")), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		require.NoError(t, in.client.BeginTransaction())
		in.produce(0, "a", fmt.Sprint(i))
		require.NoError(t, in.client.EndTransaction(t.Context(), end))
	}
	in.client = plain
	in.start().awaitCommit(0, 6)
	require.Equal(t, "1", in.text("a"))
	require.Zero(t, in.feed.Stats().Partitions[0].Lag)
}

func TestARecreatedTopicAndAddedPartitionsAreRead(t *testing.T) {
	t.Parallel()
	in := newInbox(t, kafkatest.Start(t))
	in.cfg.Client = append(in.cfg.Client, kgo.MetadataMaxAge(100*time.Millisecond))
	topic, admin := in.cfg.Topics[0], kadm.NewClient(in.client)
	in.produce(0, "a", "1", "2")
	in.start().awaitCommit(0, 2)
	_, err := admin.DeleteTopic(t.Context(), topic)
	require.NoError(t, err)
	in.until("the missing topic is reported", func() bool { return strings.Contains(fmt.Sprint(in.feed.Stats().Broker), topic) })
	in.broker.CreateTopic(topic, 1, nil)
	in.client = in.broker.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	in.produce(0, "a", "3")
	in.awaitCommit(0, 1)
	require.Equal(t, "123", in.text("a"))

	added, err := admin.UpdatePartitions(t.Context(), 2, topic)
	require.NoError(t, errors.Join(err, added.Error()))
	in.until("the new partition is assigned", func() bool { return len(in.feed.Stats().Partitions) == 2 })
	in.client = in.broker.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	in.produce(1, "a", "4")
	in.awaitCommit(1, 1)
	require.Equal(t, "1234", in.text("a"))
}

// Brokers that know no OffsetCommit version 10 store offsets by the topic's name.
func TestProgressInADeletedTopicIsNotCommittedForItsSuccessor(t *testing.T) {
	t.Parallel()
	in := newInbox(t, kafkatest.Start(t))
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9)
	in.cfg.Client = append(in.cfg.Client, kgo.MaxVersions(versions))
	topic, admin := in.cfg.Topics[0], kadm.NewClient(in.client)
	in.produce(0, "a", "1")
	in.start().awaitCommit(0, 1)
	require.NoError(t, in.feed.Stop(t.Context()))
	source := in.restart()
	in.produce(0, "a", "2")
	in.awaitCommit(0, 2)
	old, err := admin.ListTopics(t.Context(), topic)
	require.NoError(t, err)
	id := old[topic].ID

	source.SetPaused(feed.Partition{Topic: topic, Number: 0}, true) // as with a backlog: no fetch finds the deletion
	source.SetPaused(feed.Partition{Topic: topic, Number: 1}, true)
	in.produce(0, "a", "ends the fetch in flight")
	_, err = admin.DeleteTopic(t.Context(), topic)
	require.NoError(t, err)
	in.broker.CreateTopic(topic, 2, nil)
	require.Error(t, source.Commit(t.Context(), []feed.Progress{{Partition: feed.Partition{Topic: topic}, TopicID: string(id[:]), Offset: 2}}))
}

func TestServicesWithFeedsOfOneNameHaveTheirOwnGroups(t *testing.T) {
	t.Parallel()
	in := newInbox(t, kafkatest.Start(t))
	in.cfg.Group = ""
	in.produce(0, "a", "1")
	in.start()
	in.cfg.Group = in.System().Name() + ".lines"
	in.until("the record is confirmed", func() bool { return in.feed.Stats().Confirmed == 1 })
	groups, err := kadm.NewClient(in.client).ListGroups(t.Context())
	require.NoError(t, err)
	require.Contains(t, groups.Groups(), in.cfg.Group)
}

func TestBrokersMayHaveTheSchemeOfAPlainListener(t *testing.T) {
	t.Parallel()
	in := newInbox(t, kafkatest.Start(t))
	in.cfg.Brokers = []string{"PLAINTEXT://" + in.broker.Addr()}
	in.produce(0, "a", "1")
	in.start().until("the broker has answered or failed", func() bool { return in.feed.Stats().Confirmed == 1 || in.feed.Stats().Broker != nil })
	require.NoError(t, in.feed.Stats().Broker)
}

func TestAPartitionStopsIfUnreadRecordsWereDeleted(t *testing.T) {
	t.Parallel()
	in := newInbox(t, kafkatest.Start(t))
	in.produce(0, "a", "1")
	in.start().awaitCommit(0, 1)
	require.NoError(t, in.feed.Stop(t.Context()))
	in.produce(0, "a", "lost", "2")
	in.deleteRecordsBefore(0, 2)

	in.restart()
	in.until("the partition has stopped", func() bool {
		partitions := in.feed.Stats().Partitions
		return len(partitions) > 0 && errors.Is(partitions[0].Stopped, kerr.OffsetOutOfRange)
	})
	require.NoError(t, in.feed.Resume(t.Context(), feed.Partition{Topic: in.cfg.Topics[0]}))
	in.until("the partition has stopped again", func() bool { return in.feed.Stats().Partitions[0].Stopped != nil })
	in.produce(1, "b", "other")
	in.awaitCommit(1, 1)
	require.Equal(t, "1", in.text("a"))

	require.NoError(t, in.feed.Stop(t.Context()))
	in.restart(kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	in.awaitCommit(0, 3)
	require.Equal(t, "12", in.text("a"))
}

func TestTheSourceReportsAnOutageAndRecovers(t *testing.T) {
	b := kafkatest.Fake(t)
	t.Parallel()
	in := newInbox(t, b)
	in.cfg.Client = append(in.cfg.Client, kgo.RequestRetries(1))
	in.produce(0, "a", "1")
	in.start().awaitCommit(0, 1)
	b.Kill()
	in.until("the outage is reported", func() bool { return strings.Contains(fmt.Sprint(in.feed.Stats().Broker), b.Addr()) })
	b.Restart()
	in.produce(0, "a", "2")
	in.awaitCommit(0, 2)
	in.until("the outage has cleared", func() bool { return in.feed.Stats().Broker == nil })
	require.Equal(t, "12", in.text("a"))
}

func TestTheSourceRefusesAConfigThatBreaksItsGuarantees(t *testing.T) {
	with := func(opts ...kgo.Opt) func(*kafka.SourceConfig) {
		return func(c *kafka.SourceConfig) { c.Client = opts }
	}
	b := kafkatest.Fake(t)
	for _, c := range []struct {
		want   string
		change func(*kafka.SourceConfig)
	}{
		{"no brokers", func(c *kafka.SourceConfig) { c.Brokers = []string{" ,"} }},
		{"kgo.DialTLSConfig", func(c *kafka.SourceConfig) { c.Brokers = []string{"SASL_SSL://" + b.Addr()} }},
		{"no consumer group", func(c *kafka.SourceConfig) { c.Group = "" }},
		{"no topics", func(c *kafka.SourceConfig) { c.Topics = nil }},
		{`an entry of Topics is "a b"`, func(c *kafka.SourceConfig) { c.Topics = []string{"a b"} }},
		{"choose another topic", func(c *kafka.SourceConfig) { c.DeadLetterTopic = "t" }},
		{"is nil", with(nil)},
		{"the feed commits offsets itself", with(kgo.GreedyAutoCommit())},
		{"the feed commits offsets itself", with(kgo.AutoCommitMarks())},
		{"set Group", with(kgo.ConsumerGroup("other"))},
		{"set Topics", with(kgo.ConsumeTopics("other"))},
		{"set Topics", with(kgo.ConsumeRegex())},
		{"could lose dead letters", with(kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))},
		{"ManualFlushing", with(kgo.ManualFlushing())},
	} {
		cfg := kafka.SourceConfig{Brokers: []string{b.Addr()}, Group: "g", Topics: []string{"t"}, DeadLetterTopic: "dead"}
		c.change(&cfg)
		_, err := kafka.NewSource(cfg)
		require.ErrorContains(t, err, c.want)
	}
}

func TestShardsFollowTheDefaultPartitioner(t *testing.T) {
	t.Parallel()
	b := kafkatest.Start(t)
	topic, client, shardOf := b.Topic(6), b.Client(), kafka.ShardOf(120)
	var records []*kgo.Record
	for i := range 100 {
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, "key-", i)})
	}
	require.NoError(t, client.ProduceSync(t.Context(), records...).FirstErr())
	for _, r := range records {
		require.EqualValues(t, r.Partition, shardOf(string(r.Key))%6)
	}
}
