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

// producer writes a list of records without leaving gaps: if a record fails, no later record of the
// list is written to the same partition. Only one goroutine may use a producer at a time.
//
// When a batch fails, franz-go also fails the records that are buffered behind it, but it would
// still write records that are submitted later. The producer therefore splits the list into runs,
// and buffers each run completely before flushing it. A record that can fail individually, outside
// a batch, forms its own run. After a failure, the producer replaces its client.
type producer struct {
	options []kgo.Opt
	timeout time.Duration

	client *kgo.Client     // Kafka client; nil before the first write and after a failure
	dial   *lastConnect    // records the client's last connection error
	loaded map[string]bool // topics whose metadata the client has from an earlier write
}

// maxLoaded limits the number of topics whose metadata a producer's client caches. Beyond it, the
// client is replaced.
const maxLoaded = 1000

// send writes records in order. If Kafka refuses a particular record, the error names the record's
// topic. Any other failure is returned as a projection.Outage.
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
		default:
			// A broker refuses a batch as a whole, possibly just because of its total size. Bisect
			// until the records are accepted or the faulty record is found.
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

// isRefusal reports whether err is caused by the record or its topic, as opposed to an outage of
// the brokers or the connection.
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

// runLength returns how many of the leading records can be flushed together, which is at least one.
// A large record, or a record for a topic whose metadata isn't loaded, is flushed alone: the client
// can fail such a record without failing the records after it. The total size is limited so that
// each partition receives at most one batch, which a topic with default settings accepts.
func (p *producer) runLength(records []*kgo.Record) int {
	batchMax, _ := p.client.OptValue(kgo.ProducerBatchMaxBytesFn).(func(string) int32)
	maxWrite, _ := p.client.OptValue(kgo.BrokerMaxWriteBytes).(int32)
	total := 0
	for i, r := range records {
		size := recordSize(r) + 480 // 480 bytes cover the headers of a batch and a request
		total += recordSize(r)
		if total > brokerBatchDefault || !p.loaded[r.Topic] || batchMax == nil || size > int(min(batchMax(r.Topic), maxWrite))/2 {
			return max(i, 1)
		}
	}
	return len(records)
}

// flush writes the records in run and waits for their acknowledgements. After an error, rest holds
// the unacknowledged records and is never empty.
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
		own := *r // copy, because the client modifies the record and it may be resent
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
		_ = p.client.Flush(ctx) // fails only if ctx is done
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
	p.close() // the only way to abort requests in flight
	return rest, err
}

// lastConnect remembers why the last connection of a client has failed, because the client retries
// silently.
type lastConnect struct{ err atomic.Pointer[error] }

func (l *lastConnect) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		l.err.Store(nil)
	} else {
		l.err.Store(&err)
	}
}
