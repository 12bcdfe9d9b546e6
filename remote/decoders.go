package remote

import (
	"cmp"
	"reflect"
	"runtime"
	"slices"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/recycle"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/fanout"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	// With fewer processors than decodersFrom, one reader keeps up with the node's actors.
	decodersFrom = 4
	// decodersDefaultMax limits the default of Config.Decoders. With more decoders, the lock of the
	// send queue would be the limit for one peer.
	decodersDefaultMax = 16
	// seriesMin is the length from which a series of messages is worth waking other goroutines for.
	seriesMin = 8
	// seriesAveraged is roughly the number of recent series whose lengths are averaged.
	seriesAveraged = 8
	// namesCountedEvery is how many batched messages there are for each one whose names are counted
	// for the name table. It is a prime, so that alternating kinds of messages are all counted.
	namesCountedEvery = 23
)

// simulatedDecoders is implemented by the simulator's executor. It makes a seed independent of the
// machine's processors and of Go's scheduler.
type simulatedDecoders interface {
	fanout.Runner
	// DefaultDecoders returns the value that applies if Config.Decoders is 0.
	DefaultDecoders() int
}

// decoders spreads the messages of one busy inbound connection over several goroutines, which
// decode and deliver them. Only the connection's reader uses it.
//
// Messages for entities and answers to asks have an ordering key, which selects their partition.
// Any other frame is a barrier: the reader waits for the decoders, and then handles the frame
// itself. A series is the keyed messages of one read between two barriers. The reader also handles
// short series itself, so light traffic has no extra latency.
type decoders struct {
	batchSource
	reader     *delivery // delivers the messages that the connection's reader decodes itself
	scheduler  *fanout.Scheduler
	partitions uint32
	seriesMin  int

	// active is set from the first batched message until all batches are known to be delivered.
	// In that time, the reader must not deliver anything itself.
	active bool
	batch  *decoderBatch // the batch that is being filled, or nil
	series int           // number of keyed messages in the current series
	recent int           // average length of the recent series, times seriesAveraged

	// addressed records which message types implement wire.Addressed, and the last two fields
	// repeat the latest lookup.
	addressed       map[*codec.Type]bool
	lastType        *codec.Type
	lastIsAddressed bool
}

// newDecoders returns the decoders for the connection of reader, whose dialer has authenticated. It
// returns nil if the reader is to decode all messages itself.
func newDecoders(reader *delivery, owner batchOwner) *decoders {
	var runner fanout.Runner = fanout.Goroutines{}
	count, shortest := defaultDecoders(runtime.GOMAXPROCS(0)), seriesMin
	if sim, ok := reader.node.sys.Executor().(simulatedDecoders); ok {
		// Simulated traffic is light, so it would hardly ever use the decoders otherwise.
		runner, count, shortest = sim, sim.DefaultDecoders(), 0
	}
	count = cmp.Or(reader.node.cfg.Decoders, count)
	if count <= 1 || reader.class != Member {
		return nil
	}
	s := &decoders{
		reader: reader, scheduler: fanout.NewScheduler(runner), partitions: uint32(min(count, fanout.PartitionsMax)),
		seriesMin: shortest, addressed: map[*codec.Type]bool{},
	}
	s.owner, s.batches = owner, &reader.node.batches
	s.deliveries.New = func() any { return reader.forDecoder() }
	return s
}

func defaultDecoders(processors int) int {
	if processors < decodersFrom {
		return 1
	}
	return min(processors, decodersDefaultMax)
}

// message is like delivery.message, but may leave the decoding and the delivery to the decoders.
func (s *decoders) message(frame []byte) (err error) {
	var o proto.Outline
	if ok := o.Read(frame); !ok || !s.hasKey(&o) {
		s.barrier()
		return s.deliver(s.reader, frame)
	}
	s.series++
	if !s.active && s.series <= s.seriesMin && s.recent < s.seriesMin*seriesAveraged {
		return s.reader.message(frame)
	}
	s.reader.got++
	if s.reader.got%namesCountedEvery == 0 {
		s.reader.countNames(frame)
	}
	if o.IsAnswer {
		s.add(wire.AnswerGroup(o.Ask), frame)
		return nil
	}
	if frame[0]&proto.BodyS2 != 0 { // the key is part of the body
		if frame, err = s.unpacked(frame, o.BodyAt); err != nil {
			return err
		}
	}
	s.add(wire.KeyGroup(wire.NewReader(frame[o.BodyAt:]).Bytes()), frame)
	return nil
}

// unpacked returns a copy of frame whose body isn't compressed.
func (s *decoders) unpacked(frame []byte, bodyAt int) ([]byte, error) {
	body, err := s.reader.unpack(frame[bodyAt:])
	if err != nil {
		return nil, err
	}
	frame = slices.Concat(frame[:bodyAt], body)
	frame[0] &^= proto.BodyS2
	recycle.Put(body)
	return frame, nil
}

// hasKey reports whether a message only has to stay in order with those that have the same key.
func (s *decoders) hasKey(o *proto.Outline) bool {
	if o.IsAnswer {
		return o.Ask != 0 // number 0 receives cancellations, which must not overtake their requests
	}
	t := s.reader.knownType(o)
	return t != nil && s.isAddressed(t.Type())
}

func (s *decoders) isAddressed(t *codec.Type) bool {
	if t != s.lastType {
		is, known := s.addressed[t]
		if !known {
			is = t.GoType().Implements(reflect.TypeFor[wire.Addressed]())
			s.addressed[t] = is
		}
		s.lastType, s.lastIsAddressed = t, is
	}
	return s.lastIsAddressed
}

// add appends a message to the current batch, and submits that batch if it is full.
func (s *decoders) add(key uint32, frame []byte) {
	if s.batch == nil {
		s.reader.flushBatch() // the decoders must not overtake what the reader has collected
		b, reused := s.batches.Get().(*decoderBatch)
		if !reused {
			b = &decoderBatch{}
		}
		b.source, b.table, b.arrived, b.refusing = &s.batchSource, s.reader.indexes.table, s.reader.arrival(), s.reader.refusing
		s.active, s.batch = true, b
	}
	s.batch.add(key%s.partitions, frame)
	s.batch.position = s.reader.got
	if s.batch.isFull() {
		s.submit()
	}
}

// submit passes the current batch, if there is one, to the decoders.
func (s *decoders) submit() {
	if b := s.batch; b != nil {
		s.batch = nil
		s.owner.batchBegun()
		s.scheduler.Submit(b, b.used, len(b.bytes))
	}
}

// isActive reports whether batched messages may still be undelivered. Like the following methods,
// it accepts a nil receiver.
func (s *decoders) isActive() bool { return s != nil && s.active }

// beginRead lets the reader deliver messages itself again, if the decoders have caught up.
func (s *decoders) beginRead() {
	if s.isActive() {
		s.active = !s.scheduler.IsIdle()
	}
}

// endSeries submits the batched messages, and records the length of their series.
func (s *decoders) endSeries() {
	if s != nil && s.series > 0 {
		s.recent += min(s.series, batchMessagesMax) - s.recent/seriesAveraged
		s.series = 0
		s.submit()
	}
}

// barrier waits until all batched messages have been delivered.
func (s *decoders) barrier() {
	s.endSeries()
	if s.isActive() {
		s.scheduler.Drain()
		s.active = false
	}
}

// isAbandoned reports whether abandon has been called.
func (s *decoders) isAbandoned() bool { return s != nil && s.gone.Load() }

// abandon turns the undelivered messages into dead letters, because their sender's node is gone.
// Any goroutine may call it.
func (s *decoders) abandon() {
	if s != nil {
		s.gone.Store(true)
	}
}
