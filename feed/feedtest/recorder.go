package feedtest

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// recorder is the [feed.Sink] for one source under test. It records the source's assignments and
// records, and any violation of the contract.
type recorder struct {
	feed.Sink // always nil; embedded to supply Sink's unexported method
	*trial
	source feed.Source
	cancel *ending.Context
	ended  *actor.Latch

	// running is true until Source.Run returns. trial.mu guards it and the fields below.
	running  bool
	healthy  bool // the source's latest call of Sink.Report passed nil
	assigned map[int32]bool
	logs     map[int32]*partitionLog // each partition's deliveries since it was last assigned
}

type partitionLog struct {
	records []feed.Record // the delivered records, except for control records
	last    feed.Progress
	fetches int   // number of delivered fetches that contained records
	begin   int64 // the offset that the source has passed to Sink.Begin, or 0
	end     int64
}

// trial holds the state of one running conformance test.
type trial struct {
	Broker
	sys *actor.System

	mu        sync.Mutex
	changed   *actor.Latch
	violation error
	members   []*recorder
}

// update calls change with the lock held, and then wakes the test so that it re-evaluates the
// condition it is waiting for.
func (r *recorder) update(change func()) {
	r.mu.Lock()
	if !r.running {
		r.violate("the sink is used after Run has returned")
	}
	change()
	changed := r.changed
	r.changed = &actor.Latch{}
	r.mu.Unlock()
	changed.Open()
}

func (t *trial) violate(format string, args ...any) {
	if t.violation == nil {
		t.violation = fmt.Errorf(format, args...)
	}
}

func (r *recorder) System() *actor.System { return r.sys }

func (r *recorder) Assign(partitions ...feed.Partition) {
	r.update(func() {
		for _, p := range partitions {
			if p.Topic != r.Topic || p.Number < 0 || p.Number > 1 {
				r.violate("partition %v is assigned, but the topic is %s with the partitions 0 and 1", p, r.Topic)
			}
			r.assigned[p.Number], r.logs[p.Number] = true, &partitionLog{}
		}
	})
}

func (r *recorder) Begin(p feed.Partition, offset int64, _ bool) {
	r.update(func() {
		switch {
		case !r.assigned[p.Number]:
			r.violate("Begin is called for partition %v, which isn't assigned", p)
		case r.logs[p.Number].fetches > 0:
			r.violate("Begin is called for partition %v after its first records", p)
		default:
			r.logs[p.Number].begin = offset
		}
	})
}

func (r *recorder) Deliver(f feed.Fetch) {
	r.update(func() {
		log := r.logs[f.Partition.Number]
		if !r.assigned[f.Partition.Number] {
			if len(f.Records) > 0 {
				r.violate("records of partition %v are delivered while it isn't assigned", f.Partition)
			}
			return
		}
		log.end = max(log.end, f.End)
		for _, record := range f.Records {
			switch {
			case record.Partition != f.Partition:
				r.violate("a fetch of partition %v has a record of %v", f.Partition, record.Partition)
			case log.last.Partition == f.Partition && (record.Offset <= log.last.Offset || record.Epoch < log.last.Epoch):
				r.violate("offset %d of epoch %d is delivered after offset %d of epoch %d", record.Offset, record.Epoch, log.last.Offset, log.last.Epoch)
			case record.Offset < log.begin:
				r.violate("offset %d is delivered, although the partition begins at %d", record.Offset, log.begin)
			case !record.Control:
				log.records = append(log.records, record)
			}
			log.last = feed.Progress{Partition: f.Partition, TopicID: f.TopicID, Offset: record.Offset, Epoch: record.Epoch}
		}
		log.fetches += min(1, len(f.Records))
	})
}

// Revoke implements [feed.Sink]. It commits the offset of the last delivered record of each of the
// partitions, unless the source is being stopped, and then marks them as unassigned.
func (r *recorder) Revoke(partitions ...feed.Partition) {
	var progress []feed.Progress
	r.update(func() {
		for _, p := range partitions {
			if r.assigned[p.Number] && r.logs[p.Number].fetches > 0 && r.cancel.Err() == nil {
				progress = append(progress, r.logs[p.Number].last)
			}
		}
	})
	if len(progress) > 0 {
		if err := r.source.Commit(context.Background(), progress); err != nil {
			r.update(func() { r.violate("a commit during Sink.Revoke fails: %w", err) })
		}
	}
	r.Lose(partitions...)
}

func (r *recorder) Lose(partitions ...feed.Partition) {
	r.update(func() {
		for _, p := range partitions {
			delete(r.assigned, p.Number)
		}
	})
}

func (r *recorder) Fail(p feed.Partition, cause error) {
	r.update(func() { r.violate("partition %v has failed: %w", p, cause) })
}

func (r *recorder) Report(err error) { r.update(func() { r.healthy = err == nil }) }

// values returns the record values that partition has delivered since it was assigned. The caller
// must hold r.mu.
func (r *recorder) values(partition int32) (values []string) {
	if r.assigned[partition] {
		for _, record := range r.logs[partition].records {
			values = append(values, string(record.Value))
		}
	}
	return values
}

// has reports whether partition has delivered a record with value. The caller must hold r.mu.
func (r *recorder) has(partition int32, value string) bool {
	return slices.Contains(r.values(partition), value)
}
