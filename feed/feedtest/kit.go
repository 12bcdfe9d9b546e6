package feedtest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// Broker gives the conformance tests access to the broker under test. It must provide an empty
// topic with the partitions 0 and 1, and a new consumer group that starts at the first record.
type Broker struct {
	// Topic is the name of the topic.
	Topic string
	// NewSource returns a new member of the consumer group. When two members are running, the
	// broker must assign one partition to each.
	NewSource func() feed.Source
	// Append adds a record to a partition, and returns when the broker has stored it. Keys and
	// values may be nil.
	Append func(partition int32, key, value []byte, headers ...feed.Header)
	// Timeout limits each wait in the conformance tests. Default 2 minutes; only a failing test
	// waits that long.
	Timeout time.Duration
}

// Run tests that an implementation of [feed.Source] fulfils the interface's contract. It calls open
// once for each subtest, to obtain a fresh topic and group.
func Run(t *testing.T, open func(t *testing.T) Broker) {
	for _, c := range checks() {
		t.Run(c.name, func(t *testing.T) {
			if err := c.on(open(t)); err != nil {
				t.Fatal(err)
			}
		})
	}
}

type check struct {
	name string
	run  func(t *trial) error
}

func checks() []check {
	return []check{
		{"records arrive whole and in order", (*trial).content},
		{"the next run continues after the commit", (*trial).commit},
		{"a pause holds back one partition and loses nothing", (*trial).pause},
		{"a revoked partition continues at another member", (*trial).rebalance},
	}
}

func (c check) on(b Broker) error {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("feedtest", actor.Config{Logger: &quiet})
	if err != nil {
		return err
	}
	t := &trial{Broker: b, sys: sys, changed: &actor.Latch{}}
	err = c.run(t)
	for _, r := range t.members {
		err = cmp.Or(err, r.stop())
	}
	return cmp.Or(err, t.await("nothing", func() bool { return true }), sys.Stop(context.Background()))
}

// join runs source in the background, and returns the sink that records its calls.
func (t *trial) join(source feed.Source) *recorder {
	r := &recorder{trial: t, source: source, cancel: ending.New(), ended: &actor.Latch{}, running: true, assigned: map[int32]bool{}, logs: map[int32]*partitionLog{}}
	t.members = append(t.members, r)
	t.sys.Executor().Go(func() {
		defer r.ended.Open()
		err := source.Run(r.cancel, r)
		r.update(func() {
			r.running = false
			if err != nil || r.cancel.Err() == nil {
				r.violate("Run must return nil when its context ends, and not before; it has returned %v", err)
			}
		})
	})
	return r
}

func (r *recorder) stop() error {
	r.cancel.End(context.Canceled)
	ctx, cancel := r.limit()
	defer cancel()
	if r.sys.Wait(ctx, r.ended) != nil {
		return errors.New("Run doesn't return when its context ends")
	}
	return nil
}

func (t *trial) limit() (_ context.Context, cancel func() bool) {
	ctx := ending.New()
	return ctx, t.sys.Clock().AfterFunc(cmp.Or(t.Timeout, 2*time.Minute), func() { ctx.End(actor.ErrTimeout) }).Stop
}

// await waits until the condition holds, which is evaluated with t.mu held. It fails if a source
// violates its contract, or after the timeout. The parameter what describes the condition in the
// timeout error.
func (t *trial) await(what string, holds func() bool) error {
	ctx, cancel := t.limit()
	defer cancel()
	for {
		t.mu.Lock()
		ok, violation, changed := holds(), t.violation, t.changed
		t.mu.Unlock()
		switch {
		case ok || violation != nil:
			return violation
		case t.sys.Wait(ctx, changed) != nil:
			return fmt.Errorf("timeout: want that %s", what)
		}
	}
}

// expect waits until the last value in want has been delivered. It then checks that partition has
// delivered exactly want since it was assigned.
func (r *recorder) expect(partition int32, want ...string) (log partitionLog, err error) {
	var got []string
	last := want[len(want)-1]
	err = r.await(fmt.Sprintf("partition %d delivers %q", partition, last), func() bool {
		got = r.values(partition)
		if r.has(partition, last) {
			log = *r.logs[partition]
		}
		return log.fetches > 0
	})
	if err == nil && !slices.Equal(got, want) {
		err = fmt.Errorf("partition %d has delivered %q, want %q", partition, got, want)
	}
	return log, err
}

func (t *trial) add(partition int32, values ...string) {
	for _, v := range values {
		t.Append(partition, []byte("key"), []byte(v))
	}
}

func (t *trial) content() error {
	t.Append(1, []byte("k\x00\xff"), []byte("first"), feed.Header{Key: "traceparent", Value: []byte("trace")})
	t.Append(1, nil, nil)
	r := t.join(t.NewSource())
	t.add(1, "last")
	log, err := r.expect(1, "first", "", "last")
	if err != nil {
		return err
	}
	first, tombstone := log.records[0], log.records[1]
	switch {
	case !bytes.Equal(first.Key, []byte("k\x00\xff")) || string(first.Header("traceparent")) != "trace":
		return fmt.Errorf("the key or the header of a record has changed: %+v", first)
	case tombstone.Key != nil || tombstone.Value != nil:
		return fmt.Errorf("a nil key and a nil value arrive as %q and %q", tombstone.Key, tombstone.Value)
	}
	return cmp.Or(
		t.await("Fetch.End is after the last record", func() bool { return r.logs[1].end > log.last.Offset }),
		t.await("Sink.Report gets nil", func() bool { return r.healthy }),
	)
}

func (t *trial) commit() error {
	t.add(0, "a", "b", "c")
	t.add(1, "x")
	r := t.join(t.NewSource())
	before, err := r.expect(0, "a", "b", "c")
	if err != nil {
		return err
	}
	progress := before.last
	progress.Offset, progress.Epoch = before.records[1].Offset, before.records[1].Epoch
	ctx, cancel := t.limit()
	defer cancel()
	if err := r.source.Commit(ctx, []feed.Progress{progress}); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	r.source.SetPaused(progress.Partition, true) // the pause must not carry over to the next assignment
	if err := r.stop(); err != nil {
		return err
	}
	for _, source := range []feed.Source{r.source, t.NewSource()} {
		r = t.join(source)
		after, err := r.expect(0, "c")
		if err == nil {
			_, err = r.expect(1, "x")
		}
		if err == nil && after.last != before.last {
			err = fmt.Errorf("the same record is %+v in one run and %+v in another", before.last, after.last)
		}
		if err = cmp.Or(err, r.stop()); err != nil {
			return err
		}
	}
	return nil
}

func (t *trial) pause() error {
	r, values := t.join(t.NewSource()), []string{"0"}
	t.add(0, "0")
	t.add(1, "0")
	before, err := r.expect(0, "0")
	if err != nil {
		return err
	}
	r.source.SetPaused(before.last.Partition, true)
	for _, v := range []string{"1", "2", "3", "4"} {
		values = append(values, v)
		t.add(0, v)
		t.add(1, v)
		if _, err := r.expect(1, values...); err != nil {
			return err
		}
	}
	t.mu.Lock()
	fetches := r.logs[0].fetches - before.fetches
	t.mu.Unlock()
	if fetches > 1 {
		return fmt.Errorf("a paused partition has delivered %d fetches", fetches)
	}
	r.source.SetPaused(before.last.Partition, false)
	_, err = r.expect(0, values...)
	return err
}

func (t *trial) rebalance() error {
	t.add(0, "old")
	t.add(1, "old")
	first := t.join(t.NewSource())
	if err := t.await("the only member reads both partitions", func() bool { return first.has(0, "old") && first.has(1, "old") }); err != nil {
		return err
	}
	second, moved := t.join(t.NewSource()), int32(0)
	if err := t.await("each member has one partition", func() bool {
		moved = 0
		if second.assigned[1] {
			moved = 1
		}
		return len(first.assigned) == 1 && len(second.assigned) == 1 && !first.assigned[moved]
	}); err != nil {
		return err
	}
	t.add(moved, "new")
	if _, err := second.expect(moved, "new"); err != nil {
		return err
	}
	if err := second.stop(); err != nil {
		return err
	}
	_, err := first.expect(moved, "new") // it wasn't committed
	return err
}
