package kafka_test

import (
	"context"
	"crypto/tls"
	"math/big"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/kafka"
	"github.com/troupe-go/troupe/kafka/internal/kafkatest"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit"
)

func TestThePublisherRefusesAConfigThatBreaksItsGuarantees(t *testing.T) {
	t.Parallel()
	b, sys := kafkatest.Fake(t), testkit.New(t)
	type config = kafka.PublisherConfig
	with := func(opts ...kgo.Opt) func(*config) { return func(c *config) { c.Client = opts } }
	for want, change := range map[string]func(*config){
		"no brokers":                func(c *config) { c.Brokers = []string{" , "} },
		"addresses in Brokers":      func(c *config) { c.Brokers = []string{"127.0.0.1:port"} },
		`Topic is ""`:               func(c *config) { c.Topic = "" },
		`Topic is "a/b"`:            func(c *config) { c.Topic = "a/b" },
		`DeadLetterTopic is "a b"`:  func(c *config) { c.DeadLetterTopic = "a b" },
		"are both":                  func(c *config) { c.DeadLetterTopic = c.Topic },
		"AckTimeout":                func(c *config) { c.AckTimeout = -1 },
		"is nil":                    with(nil),
		"acks":                      with(kgo.RequiredAcks(kgo.LeaderAck())),
		"DisableIdempotentWrite":    with(kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck())),
		"TransactionalID":           with(kgo.TransactionalID("t")),
		"DefaultProduceTopicAlways": with(kgo.DefaultProduceTopic("t"), kgo.DefaultProduceTopicAlways()),
		"ConsumerGroup":             with(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t")),
		"ConsumeTopics":             with(kgo.ConsumeTopics("t")),
		"RecordPartitioner":         with(kgo.RecordPartitioner(kgo.RoundRobinPartitioner())),
	} {
		cfg := publisherConfig(b, "events")
		change(&cfg)
		_, err := kafka.NewPublisher(sys, cfg)
		require.ErrorContains(t, err, want)
	}
	_, err := kafka.NewPublisher(sys, config{
		Brokers: []string{b.Addr() + ", " + b.Addr() + ","}, Topic: "a.b_c-1",
		Client: []kgo.Opt{kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)), kgo.ProducerLinger(time.Second)},
	})
	require.NoError(t, err)
}

func TestThePublisherUsesTLSAndSASLAndPicksUpNewCredentials(t *testing.T) {
	t.Parallel()
	ca := testca.New("127.0.0.1")
	b := kafkatest.Fake(t, kfake.TLS(&tls.Config{Certificates: []tls.Certificate{*ca.Issue()}}), kfake.EnableSASL(), kfake.EnableACLs(),
		kfake.Superuser("PLAIN", "shop", "new"), kfake.User("PLAIN", "guest", "guest"))
	trust := kgo.DialTLSConfig(&tls.Config{RootCAs: ca.Pool()})
	admin := []kgo.Opt{trust, kgo.SASL(plain.Auth{User: "shop", Pass: "new"}.AsMechanism())}
	topic := b.Topic(1, admin...)

	var password atomic.Value
	password.Store("old")
	cfg := publisherConfig(b, topic)
	cfg.AckTimeout = time.Second
	cfg.Client = append(cfg.Client, trust, kgo.SASL(plain.Plain(func(context.Context) (plain.Auth, error) {
		return plain.Auth{User: "shop", Pass: password.Load().(string)}, nil
	})))
	o := startOutbox(t, cfg, projection.Config{SkipAfter: 1})
	o.note("a", "1")
	o.awaitFinding("projection-stuck", "is unavailable")
	password.Store("new")
	require.Zero(t, o.catchUp().Skipped)
	require.Equal(t, map[string]string{"a": "1"}, firstCopies(b.Read(topic, admin...)))

	cfg = publisherConfig(b, topic)
	cfg.Client = append(cfg.Client, kgo.DialTLSConfig(&tls.Config{RootCAs: testca.New("127.0.0.1").Pool()}))
	cfg.AckTimeout = time.Second
	o = startOutbox(t, cfg, projection.Config{SkipAfter: 1})
	o.note("a", "1")
	require.Zero(t, o.awaitFinding("projection-stuck", "certificate").Skipped)

	cfg = publisherConfig(b, topic)
	cfg.Client = append(cfg.Client, trust, kgo.SASL(plain.Auth{User: "guest", Pass: "guest"}.AsMechanism()))
	err := newPublisher(t, cfg).Handle(t.Context(), notedEvents("a", 1, 1))
	require.ErrorIs(t, err, kerr.TopicAuthorizationFailed)
	require.ErrorContains(t, err, "refuses the record")
}

func TestThePublisherEndsWithItsSystem(t *testing.T) {
	t.Parallel()
	b, sys := kafkatest.Fake(t), testkit.New(t)
	p, err := kafka.NewPublisher(sys, publisherConfig(b, b.Topic(1)))
	require.NoError(t, err)
	require.NoError(t, p.Handle(t.Context(), notedEvents("a", 1, 1)))
	require.ErrorContains(t, p.DeadLetter(t.Context(), projection.Skipped{}), "set DeadLetterTopic")
	require.NoError(t, sys.Stop(t.Context()))
	require.ErrorIs(t, p.Handle(t.Context(), notedEvents("a", 2, 2)), actor.ErrStopped)
}

func TestTheDefaultEncodingRefusesAnEventThatItWouldChange(t *testing.T) {
	t.Parallel()
	type money struct{ cents int }
	b := kafkatest.Fake(t)
	topic := b.Topic(1)
	p, err := kafka.NewPublisher(testkit.New(t), publisherConfig(b, topic))
	require.NoError(t, err)
	publish := func(value any) error {
		events := notedEvents("a", 1, 1)
		events[0].Value = value
		return p.Handle(t.Context(), events)
	}
	require.ErrorContains(t, publish(struct{ Amount money }{money{5}}), "money would be {}")
	require.ErrorContains(t, publish(Noted{"M\xfcller"}), "not UTF-8")
	// The method of a big.Int has a pointer receiver.
	require.NoError(t, publish(struct{ Amount big.Int }{*big.NewInt(5)}))
	records := b.Read(topic)
	require.Len(t, records, 1)
	require.Equal(t, `{"Amount":5}`, string(records[0].Value))
}
