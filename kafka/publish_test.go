package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/kafka"
	"github.com/troupe-go/troupe/kafka/internal/kafkatest"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// Noted is the event of the publisher's tests.
type Noted struct{ Text string }

// publishWithin only guards against a test that hangs.
const publishWithin = 3 * time.Minute

// outbox is a node that publishes its journal.
type outbox struct {
	*troupetest.Node
	t          *testing.T
	projection actor.Ref[projection.Command]
	seqs       map[string]uint64
}

func publisherConfig(b *kafkatest.Broker, topic string) kafka.PublisherConfig {
	return kafka.PublisherConfig{
		Brokers: []string{b.Addr()}, Topic: topic, AckTimeout: publishWithin,
		Client: []kgo.Opt{kgo.MetadataMinAge(10 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond })},
	}
}

func startOutbox(t *testing.T, cfg kafka.PublisherConfig, c projection.Config) *outbox {
	o := &outbox{t: t, seqs: map[string]uint64{}}
	c.Retry, c.HandleTimeout = actor.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}, publishWithin
	o.Node = troupetest.Start(t, func(n *troupe.Node) (err error) {
		if err := n.Register(troupe.Named[Noted]("test.Noted.v1")); err != nil {
			return err
		}
		o.projection, err = kafka.Publish(n, "outbox", nil, cfg, troupe.ProjectionConfig{Projection: c})
		return err
	})
	return o
}

// note stores events of one id in one atomic write. Each event has an offset of its own.
func (o *outbox) note(id string, texts ...string) {
	var events []persistence.Event
	for _, text := range texts {
		name, payload, err := o.System().Registry().Encode(o.System().Scope(), nil, Noted{text})
		require.NoError(o.t, err)
		o.seqs[id]++
		events = append(events, persistence.Event{Seq: o.seqs[id], Name: name, Payload: payload, Time: time.Now()})
	}
	require.NoError(o.t, o.Backend().Store.Append(o.t.Context(), id, actor.Epoch{}, events))
}

// offsetOf returns the position of a stored event in the journal.
func (o *outbox) offsetOf(id string, seq uint64) persistence.Offset {
	o.t.Helper()
	offset, err := o.Backend().Store.OffsetOf(o.t.Context(), id, seq)
	require.NoError(o.t, err)
	return offset
}

func (o *outbox) ask(request actor.Request[projection.Status]) projection.Status {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(o.t.Context(), publishWithin)
	defer cancel()
	status, err := actor.Ask(ctx, o.projection.PID(), request)
	require.NoError(o.t, err)
	return status
}

// awaitFinding waits until the doctor reports a rule with a text, and returns the projection's status.
func (o *outbox) awaitFinding(rule, text string) projection.Status {
	o.t.Helper()
	testkit.Eventually(o.t, publishWithin, func() error {
		if found := o.findings(); !strings.Contains(found, rule) || !strings.Contains(found, text) {
			return fmt.Errorf("no %s with %q in: %s", rule, text, found)
		}
		return nil
	})
	return o.ask(projection.GetStatus{})
}

func (o *outbox) findings() (all string) {
	for _, f := range doctor.Examine(o.Cluster()) {
		if strings.HasPrefix(f.Rule, "projection") {
			all += f.Rule + " " + f.String() + "\n"
		}
	}
	return all
}

// catchUp waits until all events are published, and the doctor has no finding.
func (o *outbox) catchUp() projection.Status {
	o.t.Helper()
	o.ask(projection.CatchUp{})
	status := o.ask(projection.GetStatus{})
	require.Empty(o.t, o.findings())
	return status
}

func headersOf(r *kgo.Record) map[string]string {
	all := map[string]string{}
	for _, h := range r.Headers {
		all[h.Key] += string(h.Value)
	}
	return all
}

// firstCopies returns the sequence numbers of each key, after deduplication.
func firstCopies(records []*kgo.Record) map[string]string {
	seen, all := map[string]bool{}, map[string]string{}
	for _, r := range records {
		if h := headersOf(r); !seen[h[kafka.HeaderEventID]] {
			seen[h[kafka.HeaderEventID]] = true
			all[string(r.Key)] = strings.TrimSpace(all[string(r.Key)] + " " + h[kafka.HeaderSequence])
		}
	}
	return all
}

func oneTo(n int) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprint(i+1))
	}
	return strings.Join(all, " ")
}

// noise returns a text that compresses badly.
func noise(n int) string {
	text := make([]byte, n)
	for i := range text {
		text[i] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"[rand.IntN(62)]
	}
	return string(text)
}

func notedEvents(id string, first, last uint64) (all []projection.Event) {
	for seq := first; seq <= last; seq++ {
		e := persistence.Event{PersistenceID: id, Seq: seq, Name: "test.Noted.v0", Time: time.Unix(1700000000, int64(seq))}
		all = append(all, projection.Event{Envelope: persistence.Envelope{Event: e}, Value: Noted{"x"}})
	}
	return all
}

func newPublisher(t *testing.T, cfg kafka.PublisherConfig) *kafka.Publisher {
	sys := testkit.New(t)
	require.NoError(t, troupe.Named[Noted]("test.Noted.v1")(sys.Registry()))
	p, err := kafka.NewPublisher(sys, cfg)
	require.NoError(t, err)
	return p
}

func TestPublishedEventsKeepTheirOrderAndARestartRepeatsNone(t *testing.T) {
	t.Parallel()
	b := kafkatest.Start(t)
	topic := b.Topic(4)
	o := startOutbox(t, publisherConfig(b, topic), projection.Config{})
	want := map[string]string{}
	for range 2 {
		for i := range 10 {
			o.note(fmt.Sprint("note/", i), make([]string, 30)...)
			want[fmt.Sprint("note/", i)] = oneTo(60)
		}
		o.catchUp()
		o.Restart()
	}
	records := b.Read(topic)
	require.Len(t, records, 600)
	require.Equal(t, want, firstCopies(records))
}

func TestAPublishedRecordHasItsIDAndTrace(t *testing.T) {
	t.Parallel()
	b := kafkatest.Start(t)
	topic := b.Topic(1)
	const parent = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01"
	events := notedEvents("note/a", 7, 9)
	events[0].Tags, events[1].Tags = []string{"troupe.trace " + parent + " vendor=1"}, []string{"troupe.trace request 12"}
	restored := events[2]
	restored.Time, restored.Offset.Commit = restored.Time.Add(time.Hour), 5
	events = append(events, events[2], restored) // an adapter has split event 9, and a restore has reused its number
	require.NoError(t, newPublisher(t, publisherConfig(b, topic)).Handle(t.Context(), events))

	records := b.Read(topic)
	require.Equal(t, "note/a", string(records[0].Key))
	require.JSONEq(t, `{"Text":"x"}`, string(records[0].Value))
	require.Equal(t, map[string]string{
		"troupe-event-id": "note/a:7:0:1700000000000000007", "troupe-persistence-id": "note/a", "troupe-sequence": "7", "troupe-part": "0",
		"troupe-event-type": "test.Noted.v1", "troupe-event-time": "2023-11-14T22:13:20.000000007Z", "traceparent": parent, "tracestate": "vendor=1",
	}, headersOf(records[0]))
	require.Equal(t, "request 12", headersOf(records[1])["troupe-trace"])
	require.NotContains(t, headersOf(records[1]), "traceparent")
	require.Equal(t, map[string]string{"note/a": "7 8 9 9 9"}, firstCopies(records))
	require.Equal(t, "1", headersOf(records[3])[kafka.HeaderPart])
}

func TestEncodeChoosesTopicKeyAndHeadersOrLeavesOut(t *testing.T) {
	t.Parallel()
	b := kafkatest.Start(t)
	topic, other := b.Topic(1), b.Topic(1)
	cfg := publisherConfig(b, topic)
	cfg.Encode = func(e projection.Event) (*kgo.Record, error) {
		if e.Seq == 2 {
			return nil, nil
		}
		return &kgo.Record{Topic: other, Key: []byte("k"), Headers: []kgo.RecordHeader{
			{Key: "own", Value: []byte("1")}, {Key: kafka.HeaderSequence, Value: []byte("9")},
		}}, nil
	}
	require.NoError(t, newPublisher(t, cfg).Handle(t.Context(), notedEvents("note/a", 1, 3)))
	require.Empty(t, b.Read(topic))
	records := b.Read(other)
	require.Equal(t, map[string]string{"k": "1 3"}, firstCopies(records))
	require.Equal(t, "1", headersOf(records[0])["own"])
}

func TestABrokerOutageIsReportedSkipsNothingAndClears(t *testing.T) {
	b := kafkatest.Start(t)
	topic := b.Topic(2)
	cfg := publisherConfig(b, topic)
	cfg.AckTimeout, cfg.DeadLetterTopic = time.Second, b.Topic(1)
	o := startOutbox(t, cfg, projection.Config{})
	o.note("note/a", "1", "2")
	o.catchUp()
	b.Kill()
	o.note("note/a", "3", "4")
	during := o.awaitFinding("projection-stuck", "connection refused")
	// The node records the projection's hold on deletions in the same journal, in the background. If
	// that record lands between events 2 and 3, the projection passes it without needing the broker.
	// So the offset may move during the outage, but it must stay between those two events.
	acknowledged, waiting := o.offsetOf("note/a", 2), o.offsetOf("note/a", 3)
	require.False(t, during.Offset.Before(acknowledged), "the offset %v is before the acknowledged event at %v", during.Offset, acknowledged)
	require.True(t, during.Offset.Before(waiting), "the offset %v includes the unacknowledged event at %v", during.Offset, waiting)
	require.Zero(t, during.Failing)
	o.Restart() // an outage doesn't hold up a stop
	b.Restart()
	require.Zero(t, o.catchUp().Skipped)
	require.Equal(t, map[string]string{"note/a": oneTo(4)}, firstCopies(b.Read(topic)))
}

// Two owners publish the same events, each from its own progress, while the broker fails requests at random.
func TestFirstCopiesAreInOrderBesideAZombieAndThroughFailures(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t)
	topic := b.Topic(2)
	var faults []kfake.Fault
	for _, err := range []*kerr.Error{kerr.NotEnoughReplicasAfterAppend, kerr.InvalidRecord, kerr.UnknownServerError, kerr.OutOfOrderSequenceNumber} {
		faults = append(faults, kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: err, Count: 12, When: func(kmsg.Request) bool { return rand.IntN(12) == 0 }})
	}
	injected := b.Cluster.Fault(faults...)
	cfg := publisherConfig(b, topic)
	cfg.Client = append(cfg.Client, kgo.ProducerBatchMaxBytes(2000))
	p := newPublisher(t, cfg)
	ctx, cancel := context.WithTimeout(t.Context(), publishWithin)
	defer cancel()
	var owners sync.WaitGroup
	for _, size := range []uint64{100, 75} {
		owners.Go(func() {
			for next := uint64(1); next <= 600 && ctx.Err() == nil; {
				if p.Handle(ctx, slices.Concat(notedEvents("a", next, next+size-1), notedEvents("b", next, next+size-1))) == nil {
					next += size
				}
			}
		})
	}
	owners.Wait()
	require.Positive(t, injected.Hits())
	require.Equal(t, map[string]string{"a": oneTo(600), "b": oneTo(600)}, firstCopies(b.Read(topic)))
}

func TestNoEventOvertakesOneThatIsRefused(t *testing.T) {
	t.Parallel()
	b := kafkatest.Start(t)
	// With the broker's small limit, the other events together are too large as well.
	for name, limit := range map[string]int{"by the broker": 5000, "by the client": 1_000_000} {
		t.Run(name, func(t *testing.T) {
			topic := kafkatest.Name("small")
			b.CreateTopic(topic, 1, map[string]*string{"max.message.bytes": new(fmt.Sprint(limit))})
			events := notedEvents("a", 1, 40)
			for i := range events {
				events[i].Value = Noted{noise(500)}
			}
			events[30].Value = Noted{noise(2 * limit)}
			err := newPublisher(t, publisherConfig(b, topic)).Handle(t.Context(), events)
			require.ErrorIs(t, err, kerr.MessageTooLarge)
			require.Equal(t, map[string]string{"a": oneTo(30)}, firstCopies(b.Read(topic)))
		})
	}
}

func TestEventsThatCannotBePublishedBecomeDeadLetters(t *testing.T) {
	t.Parallel()
	b := kafkatest.Start(t)
	topic, small := kafkatest.Name("topic"), map[string]*string{"max.message.bytes": new("10000")}
	cfg := publisherConfig(b, topic)
	cfg.DeadLetterTopic = kafkatest.Name("letters")
	b.CreateTopic(topic, 1, small)
	b.CreateTopic(cfg.DeadLetterTopic, 1, small)
	cfg.Encode = func(e projection.Event) (*kgo.Record, error) {
		switch text := e.Value.(Noted).Text; text {
		case "error":
			return nil, errors.New("no schema")
		case "panic":
			panic("no ink")
		case "missing", "no name":
			return &kgo.Record{Topic: text}, nil
		default:
			return &kgo.Record{Value: []byte(text)}, nil
		}
	}
	var parked atomic.Int32
	o := startOutbox(t, cfg, projection.Config{OnSkip: func(context.Context, projection.Skipped) error { parked.Add(1); return nil }})
	o.note("a", "ok", "error", "panic", "missing", "no name", strings.Repeat("x", 1_000_000), "ok")
	require.EqualValues(t, 5, o.catchUp().Skipped)
	require.EqualValues(t, 5, parked.Load())
	require.Equal(t, map[string]string{"a": "1 7"}, firstCopies(b.Read(topic)))
	dead := b.Read(cfg.DeadLetterTopic)
	require.Equal(t, map[string]string{"a": "2 3 4 5 6"}, firstCopies(dead))
	for i, cause := range []string{"no schema", "no ink", "topic missing refuses the record: UNKNOWN_TOPIC", `"no name"`, "MESSAGE_TOO_LARGE"} {
		require.Contains(t, headersOf(dead[i])["troupe-error"], cause)
	}
	stored, err := o.System().Registry().Decode(o.System().Scope(), headersOf(dead[0])[kafka.HeaderEventType], dead[0].Value)
	require.NoError(t, err)
	require.Equal(t, Noted{"error"}, stored)
	require.Empty(t, dead[4].Value)
	require.NotEmpty(t, headersOf(dead[4])["troupe-omitted"])
}

func TestAMissingTopicStopsThePublisherUntilItIsResumed(t *testing.T) {
	t.Parallel()
	b := kafkatest.Start(t)
	topic := kafkatest.Name("later")
	o := startOutbox(t, publisherConfig(b, topic), projection.Config{StopAfter: 2})
	o.note("a", "1", "2")
	status := o.awaitFinding("projection-stopped", "topic "+topic+" refuses the record: UNKNOWN_TOPIC")
	require.Equal(t, persistence.Position{ID: "a", Seq: 1}, status.Failing)
	b.CreateTopic(topic, 1, nil)
	o.ask(projection.Resume{})
	o.catchUp()
	require.Equal(t, map[string]string{"a": "1 2"}, firstCopies(b.Read(topic)))
}

func TestNoEventIsSkippedWithoutItsDeadLetter(t *testing.T) {
	t.Parallel()
	b := kafkatest.Start(t)
	cfg := publisherConfig(b, b.Topic(1))
	cfg.DeadLetterTopic = kafkatest.Name("later")
	cfg.Encode = func(projection.Event) (*kgo.Record, error) { return nil, errors.New("no schema") }
	o := startOutbox(t, cfg, projection.Config{})
	o.note("a", "1")
	require.Zero(t, o.awaitFinding("projection-stuck", cfg.DeadLetterTopic).Skipped)
	b.CreateTopic(cfg.DeadLetterTopic, 1, nil)
	require.EqualValues(t, 1, o.catchUp().Skipped)
	require.Len(t, b.Read(cfg.DeadLetterTopic), 1)
}
