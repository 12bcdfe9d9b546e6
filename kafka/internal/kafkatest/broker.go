package kafkatest

import (
	"context"
	"crypto/rand"
	"flag"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe/internal/testing/kafkaserver"
	"github.com/troupe-go/troupe/internal/testing/servertest"
)

var useReal = flag.Bool("kafka.real", false, "test against a real Kafka broker, which needs Java and Maven")

// shared holds the real broker that all tests of a package share. It is started on first use.
var shared struct {
	once   sync.Once
	server *kafkaserver.Server
	err    error
}

// Tests wraps a testing.M to stop the real broker after the last test. Use it in TestMain:
// goleak.VerifyTestMain(kafkatest.Tests{M: m}).
type Tests struct{ M *testing.M }

// Run runs the tests, and then stops the real broker.
func (all Tests) Run() int {
	code := all.M.Run()
	if shared.server != nil {
		shared.server.Stop()
	}
	return code
}

// Broker is a single broker on the loopback interface.
type Broker struct {
	// Cluster is the in-process fake broker, or nil if the test uses the real broker. Restart
	// replaces it.
	Cluster *kfake.Cluster

	t      testing.TB
	addr   string
	opts   []kfake.Opt
	server *kafkaserver.Server // the real broker, or nil
	shared bool                // created by Start, so shared among tests under -kafka.real
	killed bool
}

// Start returns a new in-process fake broker, or the shared real broker if the flag -kafka.real is
// set.
func Start(t testing.TB) *Broker {
	t.Helper()
	if !*useReal {
		b := Fake(t)
		b.shared = true
		return b
	}
	shared.once.Do(func() { shared.server, shared.err = kafkaserver.Start(kafkaserver.Options{}) })
	kafkaserver.Require(t, shared.err)
	b := &Broker{t: t, addr: shared.server.Addr(), server: shared.server, shared: true}
	t.Cleanup(func() {
		if b.killed {
			b.Restart()
		}
	})
	return b
}

// Fake starts an in-process fake broker (kfake), which is closed when the test ends.
func Fake(t testing.TB, opts ...kfake.Opt) *Broker {
	t.Helper()
	l, err := servertest.Listen()
	require.NoError(t, err)
	require.NoError(t, l.Close())
	b := &Broker{t: t, addr: l.Addr().String()}
	b.opts = append([]kfake.Opt{
		kfake.Ports(l.Addr().(*net.TCPAddr).Port), kfake.DataDir(t.TempDir()), kfake.GroupMinSessionTimeout(100 * time.Millisecond),
	}, opts...)
	b.Restart()
	t.Cleanup(func() { b.Cluster.Close() })
	return b
}

// Addr returns the broker's address.
func (b *Broker) Addr() string { return b.addr }

// Kill stops the broker. A test that kills a broker from [Start] can't be parallel, because other
// tests may share that broker.
func (b *Broker) Kill() {
	b.t.Helper()
	if b.shared {
		// Setenv panics in a parallel test, which enforces the rule.
		b.t.Setenv("TROUPE_KAFKA_KILLED", "true")
	}
	b.killed = true
	if b.Cluster != nil {
		b.Cluster.Close()
	} else {
		b.server.Kill()
	}
}

// Restart starts a killed broker again, with the same address and data.
func (b *Broker) Restart() {
	b.t.Helper()
	b.killed = false
	if b.opts == nil {
		require.NoError(b.t, b.server.Run())
		return
	}
	cluster, err := kfake.NewCluster(b.opts...)
	require.NoError(b.t, err)
	b.Cluster = cluster
}

// Client returns a client of the broker, which is closed when the test ends.
func (b *Broker) Client(opts ...kgo.Opt) *kgo.Client {
	b.t.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(b.addr), kgo.MetadataMinAge(50 * time.Millisecond)}, opts...)...)
	require.NoError(b.t, err)
	b.t.Cleanup(client.Close)
	return client
}

// Name returns a name for a topic or a group that no other test uses.
func Name(prefix string) string { return prefix + "-" + strings.ToLower(rand.Text()[:8]) }

// Topic creates a topic with a new name, and returns the name. The options are for the client, such
// as credentials.
func (b *Broker) Topic(partitions int, opts ...kgo.Opt) string {
	b.t.Helper()
	name := Name("topic")
	b.CreateTopic(name, partitions, nil, opts...)
	return name
}

// CreateTopic creates a topic with settings such as max.message.bytes, and waits until its
// partitions have a leader.
func (b *Broker) CreateTopic(name string, partitions int, settings map[string]*string, opts ...kgo.Opt) {
	b.t.Helper()
	client := b.Client(opts...)
	defer client.Close()
	admin := kadm.NewClient(client)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	_, err := admin.CreateTopic(ctx, int32(partitions), 1, settings, name)
	require.NoError(b.t, err)
	for {
		ends, err := admin.ListEndOffsets(ctx, name)
		if err == nil && ends.Error() == nil && len(ends[name]) == partitions {
			return
		}
		require.NoError(b.t, ctx.Err(), "topic %s has no leaders: %v, %v", name, err, ends.Error())
		time.Sleep(20 * time.Millisecond)
	}
}

// Read returns the records that a topic has now, in order per partition.
func (b *Broker) Read(topic string, opts ...kgo.Opt) (all []*kgo.Record) {
	b.t.Helper()
	client := b.Client(append(opts[:len(opts):len(opts)], kgo.ConsumeTopics(topic))...)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	require.NoError(b.t, err)
	require.NoError(b.t, ends.Error())
	total := 0
	ends.Each(func(o kadm.ListedOffset) { total += int(o.Offset) })
	for len(all) < total {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if r.Offset < ends[topic][r.Partition].Offset {
				all = append(all, r)
			}
		})
		require.NoError(b.t, ctx.Err(), "read %d of %d records of %s", len(all), total, topic)
	}
	return all
}
