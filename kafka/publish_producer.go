package kafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe/persistence/projection"
)

// producer writes lists of records so that each partition gets a prefix of its records, whatever fails.
//
// When a batch fails, franz-go fails the records that are buffered behind it, but would write records that
// arrive later. So the producer buffers a whole run before it flushes, ends a run at each record that can fail
// without a batch, and replaces its client after a failure. A producer has one caller at a time.
type producer struct {
	options []kgo.Opt
	timeout time.Duration

	client *kgo.Client     // nil before the first run, and after a failure
	dial   *lastConnect    // of client
	loaded map[string]bool // the topics that client has written to
}

// maxLoaded bounds the topics that a client keeps metadata of.
const maxLoaded = 1000

// send writes records. A refusal names the topic; any other error is a projection.Outage.
func (p *producer) send(ctx context.Context, records []*kgo.Record) error {
	for len(records) > 0 {
		if err := p.open(); err != nil {
			return projection.Outage(err)
		}
		n := p.runLength(records)
		rest, err := p.flush(ctx, records[:n])
		switch {
		case err == nil:
		case !isRefusal(err):
			return projection.Outage(fmt.Errorf("topic %s is unavailable: %w", rest[0].Topic, err))
		case n == 1:
			return fmt.Errorf("topic %s refuses the record: %w", rest[0].Topic, err)
		default: // a broker refuses whole batches, such as a batch of small records that is too large
			half := len(rest) / 2
			if err := p.send(ctx, rest[:half]); err != nil {
				return err
			}
			if err := p.send(ctx, rest[half:]); err != nil {
				return err
			}
		}
		records = records[n:]
	}
	return nil
}

// isRefusal reports whether the record or its topic is at fault, and not the brokers or the connection.
func isRefusal(err error) bool {
	code, _ := errors.AsType[*kerr.Error](err)
	switch code {
	case kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.PolicyViolation,
		kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition, kerr.InvalidTopicException:
		return true
	}
	return false
}

func (p *producer) open() (err error) {
	if len(p.loaded) > maxLoaded {
		p.close()
	}
	if p.client == nil {
		p.dial, p.loaded = &lastConnect{}, map[string]bool{}
		p.client, err = kgo.NewClient(append(slices.Clip(p.options), kgo.WithHooks(p.dial))...)
	}
	return err
}

func (p *producer) close() {
	if p.client != nil {
		p.client.Close()
		p.client = nil
	}
}

// runLength returns how many records to flush together. The client refuses a large record by itself, and holds
// the records of a topic without metadata outside of batches, so such a record is a run of its own. A run
// becomes at most one batch for each partition, and ends before a topic with default settings would refuse that batch.
func (p *producer) runLength(records []*kgo.Record) int {
	batchMax, _ := p.client.OptValue(kgo.ProducerBatchMaxBytesFn).(func(string) int32)
	maxWrite, _ := p.client.OptValue(kgo.BrokerMaxWriteBytes).(int32)
	total := 0
	for i, r := range records {
		size := recordSize(r) + 480 // more than the framing of a batch and a request
		total += recordSize(r)
		if total > brokerBatchDefault || !p.loaded[r.Topic] || batchMax == nil || size > int(min(batchMax(r.Topic), maxWrite))/2 {
			return max(i, 1)
		}
	}
	return len(records)
}

// flush writes a run. After an error it returns the records that weren't acknowledged, which are at least one.
func (p *producer) flush(ctx context.Context, run []*kgo.Record) (rest []*kgo.Record, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, p.timeout, fmt.Errorf("no acknowledgement within %v", p.timeout))
	defer cancel()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var (
		mu    sync.Mutex
		acked = make([]bool, len(run))
		left  = len(run)
		done  = make(chan struct{})
	)
	for i, r := range run {
		own := *r // the client changes the record, which may be sent again
		own.Context = nil
		p.client.Produce(ctx, &own, func(_ *kgo.Record, err error) {
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				fail(err)
			} else {
				acked[i], left = true, left-1
				if left == 0 {
					close(done)
				}
			}
		})
	}
	if ctx.Err() == nil {
		_ = p.client.Flush(ctx) // fails only with ctx
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
	mu.Lock()
	for i, r := range run {
		if !acked[i] {
			rest = append(rest, r)
		}
	}
	mu.Unlock()
	if len(rest) == 0 {
		p.loaded[run[0].Topic] = true
		return nil, nil
	}
	err = context.Cause(ctx)
	if cause := p.dial.err.Load(); cause != nil && ctx.Err() == context.DeadlineExceeded {
		err = fmt.Errorf("%w: %v", err, *cause)
	}
	p.close() // the only way to end requests in flight
	return rest, err
}

// lastConnect remembers why the last connection of a client has failed, because the client retries silently.
type lastConnect struct{ err atomic.Pointer[error] }

func (l *lastConnect) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		l.err.Store(nil)
	} else {
		l.err.Store(&err)
	}
}
