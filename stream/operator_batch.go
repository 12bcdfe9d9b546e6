package stream

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// BatchConfig specifies when [Batch] yields a batch of elements of type T.
type BatchConfig[T any] struct {
	// Size is the maximum number of elements in a batch. Default 100. A higher value produces fewer
	// batches, and needs more memory.
	Size int
	// Within is how long the first element of a batch waits for further elements. Default 100 ms.
	// If the input is slow, a higher value produces fuller batches, but adds latency.
	Within time.Duration
	// Weight returns the weight of an element, such as its size in bytes, and must not be negative.
	// Default nil: elements have no weight.
	Weight func(element T) int
	// WeightMax is the greatest total weight of a batch. An element that is heavier gets a batch of its
	// own. Set WeightMax if and only if Weight is set.
	WeightMax int
}

// Validate returns an error for the first field that is out of range.
func (c BatchConfig[T]) Validate() error {
	switch {
	case c.Size < 0:
		return fmt.Errorf("Size is %d; it must be positive, or 0 for the default", c.Size)
	case c.Within < 0:
		return fmt.Errorf("Within is %v; it must be positive, or 0 for the default", c.Within)
	case c.Weight != nil && c.WeightMax <= 0:
		return fmt.Errorf("WeightMax is %d; with a Weight function it must be positive", c.WeightMax)
	case c.Weight == nil && c.WeightMax != 0:
		return errors.New("WeightMax is set without a Weight function")
	}
	return nil
}

// Batch groups consecutive elements of in. It yields a batch when the batch is full, when
// cfg.Within has passed since its first element, or when the input ends. If the input fails, the
// partial batch is yielded before the error. Batches are never empty, and the consumer may keep or
// modify them. While the consumer is busy, the next batch keeps filling, even beyond cfg.Within.
func Batch[T any](sys *actor.System, in Flow[T], cfg BatchConfig[T]) Flow[[]T] {
	invalid := cfg.Validate()
	if in == nil {
		invalid = errNilFlow
	}
	cfg.Size, cfg.Within = cmp.Or(cfg.Size, 100), cmp.Or(cfg.Within, 100*time.Millisecond)
	return operate("Batch", sys, invalid, func(s *stage) operator[[]T] {
		b := &batcher[T]{stage: s, cfg: cfg}
		readInput(s, in, &b.reader, b.accept, func() bool { return len(b.full) == 0 }, s.fail)
		return b
	})
}

type batcher[T any] struct {
	*stage
	cfg    BatchConfig[T]
	reader sleeper

	// full holds the completed batches that await the consumer. There are at most two: a heavy
	// element can complete the batch that it doesn't fit into, and fill the next one by itself.
	full   fifo[[]T]
	open   []T
	weight int       // total weight of the batch being filled
	due    time.Time // when the current batch is emitted even if it isn't full
}

func (b *batcher[T]) accept(element T) error {
	weight := 0
	if b.cfg.Weight != nil {
		weight = b.cfg.Weight(element)
		if weight < 0 {
			return b.named(fmt.Errorf("Weight returned %d; a weight must not be negative", weight))
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.open) > 0 && weight > b.cfg.WeightMax-b.weight {
		b.seal()
	}
	if len(b.open) == 0 {
		b.due = b.sys.Clock().Now().Add(b.cfg.Within)
		b.consumer.wake() // so that the consumer starts a timer for b.due
	}
	b.open, b.weight = append(b.open, element), b.weight+weight
	if len(b.open) == b.cfg.Size || b.cfg.Weight != nil && b.weight >= b.cfg.WeightMax {
		b.seal()
		b.consumer.wake()
	}
	return nil
}

func (b *batcher[T]) seal() {
	b.full.push(b.open)
	b.open, b.weight = nil, 0
}

func (b *batcher[T]) take(final bool) ([]T, bool) {
	if len(b.full) == 0 && len(b.open) > 0 && (final || b.reached(b.due)) {
		b.seal()
	}
	batch, ok := b.full.pop()
	if ok {
		b.reader.wake()
	}
	return batch, ok
}
