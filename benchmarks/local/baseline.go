package main

import (
	"sync"
	"time"
)

// box is a minimal mailbox for the plain goroutines that Troupe is compared with.
type box interface {
	send(v any)
	recv() any
}

type chanBox chan any

func newChanBox(capacity int) box { return make(chanBox, capacity) }
func (b chanBox) send(v any)      { b <- v }
func (b chanBox) recv() any       { return <-b }

// queueBox is an unbounded mailbox made of two slices. Senders append to in under a mutex. The
// receiver reads from out without locking, and swaps the slices when out is exhausted.
type queueBox struct {
	mu   sync.Mutex
	some sync.Cond
	in   []any
	out  []any
	next int
}

func newQueueBox(int) box {
	b := &queueBox{}
	b.some.L = &b.mu
	return b
}

func (b *queueBox) send(v any) {
	b.mu.Lock()
	b.in = append(b.in, v)
	first := len(b.in) == 1
	b.mu.Unlock()
	if first {
		b.some.Signal()
	}
}

func (b *queueBox) recv() any {
	if b.next == len(b.out) {
		b.mu.Lock()
		for len(b.in) == 0 {
			b.some.Wait()
		}
		b.out, b.in = b.in, b.out[:0]
		b.mu.Unlock()
		b.next = 0
	}
	v := b.out[b.next]
	b.out[b.next] = nil
	b.next++
	return v
}

// baseline runs the workloads with plain goroutines and minimal mailboxes, without names,
// supervision, watches or graceful shutdown.
type baseline struct{ box func(capacity int) box }

func (f baseline) oneWay(senders, pairs, n int) time.Duration {
	var done sync.WaitGroup
	begun := time.Now()
	for range pairs {
		b := f.box(1024)
		done.Go(func() {
			for range senders * n {
				b.recv()
			}
		})
		for range senders {
			done.Go(func() {
				for i := range n {
					b.send(tick{i})
				}
			})
		}
	}
	done.Wait()
	return time.Since(begun)
}

func (f baseline) pingPong(n int) time.Duration {
	var done sync.WaitGroup
	begun := time.Now()
	a, b := f.box(1), f.box(1)
	done.Go(func() {
		for range n {
			a.send(b.recv())
		}
	})
	done.Go(func() {
		for i := range n {
			b.send(tick{i})
			a.recv()
		}
	})
	done.Wait()
	return time.Since(begun)
}

type request struct {
	n     int
	reply chan answer
}

func (f baseline) ask(s style, askers, n int) time.Duration {
	server := f.box(1024)
	defer server.send(nil)
	go func() {
		for {
			r, ok := server.recv().(request)
			if !ok {
				return
			}
			r.reply <- answer{r.n}
		}
	}()
	return askAll(askers, n, func(i int) {
		ctx, cancel := s.context()
		defer cancel()
		r := request{i, make(chan answer, 1)}
		server.send(r)
		if s != ordinary {
			<-r.reply
			return
		}
		select {
		case <-r.reply:
		case <-ctx.Done():
			panic(ctx.Err())
		}
	})
}

func (f baseline) idleBytes(n int) float64 {
	boxes := make([]box, n)
	before := heapAndStacks()
	for i := range boxes {
		b := f.box(1)
		boxes[i] = b
		go func() { b.recv() }()
	}
	grown := heapAndStacks() - before
	for _, b := range boxes {
		b.send(nil)
	}
	return float64(grown) / float64(n)
}
