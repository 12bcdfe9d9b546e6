package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/openloop"
)

const (
	asksPerSecond = 2000
	peace         = time.Second     // before the host leaves
	loadTime      = 8 * time.Second // from then on
	patience      = time.Minute
)

// ending returns the address of the host that ends.
func (s setting) ending() string {
	if s.contender == oldest {
		return s.hosts[0]
	}
	return s.hosts[1]
}

// joinBalanced starts the node that measures, and waits until each host has its share of
// the shards.
func (s setting) joinBalanced() (*node, error) {
	n, err := startNode(s.hosts, true)
	if err != nil {
		return nil, err
	}
	var refs []actor.Ref[any]
	for i := range 2000 { // enough for every shard
		refs = append(refs, n.sharding.Ref(fmt.Sprint(i)))
	}
	for until := time.Now().Add(patience); time.Now().Before(until); time.Sleep(100 * time.Millisecond) {
		if err = askAll(askOrdinary, refs, len(refs), 64); err != nil {
			continue // a shard that waits for its lease may take longer than an ask
		}
		here := 0
		for i := range refs {
			if n.sharding.Locate(fmt.Sprint(i)).Node.Addr == s.ending() {
				here++
			}
		}
		if here > len(refs)/3 && here < 2*len(refs)/3 {
			return n, nil
		}
	}
	return nil, errors.Join(errors.New("the hosts don't share the shards"), err)
}

// onEnding returns refs to n running entities on the host that ends.
func (s setting) onEnding(from *node, n int) ([]actor.Ref[any], error) {
	var refs []actor.Ref[any]
	for i := 0; len(refs) < n; i++ {
		if id := fmt.Sprintf("counter-%d", i); from.sharding.Locate(id).Node.Addr == s.ending() {
			refs = append(refs, from.sharding.Ref(id))
		}
	}
	return refs, askAll(askOrdinary, refs, n, 256)
}

// leave measures how long a host takes to leave while its entities are asked, how long
// the slowest ask takes, and how many fail.
func (s sizes) leave(full int) func(setting) (figures, error) {
	return func(set setting) (figures, error) {
		n, err := set.joinBalanced()
		if err != nil {
			return nil, err
		}
		refs, err := set.onEnding(n, s.of(full))
		if err != nil {
			return nil, err
		}
		left := make(chan time.Duration, 1)
		time.AfterFunc(peace, func() {
			begun := time.Now()
			n.sys.RefAt(set.ending(), "/user/end").Tell(end{})
			for n.isMember(set.ending()) && time.Since(begun) < patience {
				time.Sleep(time.Millisecond)
			}
			left <- time.Since(begun)
		})
		load := openloop.New(int((peace+loadTime/time.Duration(s)).Seconds()*asksPerSecond), asksPerSecond)
		var failed atomic.Int64
		err = load.Each(func(i int) error {
			if _, err := actor.Ask(context.Background(), refs[i*7919%len(refs)], question{}); err != nil {
				failed.Add(1)
			}
			return nil
		})
		out := openloop.Percentiles(load.Steady(), time.Millisecond)
		return figures{"took": float64((<-left).Microseconds()) / 1e3, "max": out["max"], "failed": float64(failed.Load())}, err
	}
}

func (n *node) isMember(addr string) bool {
	for _, m := range n.cluster.State().Members() {
		if m.Addr == addr {
			return true
		}
	}
	return false
}

// killed measures how long entities are gone after their host was killed.
func killed(set setting) (figures, error) {
	n, err := set.joinBalanced()
	if err != nil {
		return nil, err
	}
	refs, err := set.onEnding(n, 1)
	if err != nil {
		return nil, err
	}
	return n.gone(refs[0], set.ending())
}

// killedSingleton measures the same for a singleton.
func killedSingleton(set setting) (figures, error) {
	n, err := startNode(set.hosts, true)
	if err != nil {
		return nil, err
	}
	if _, err := actor.Ask(context.Background(), n.single, question{}); err != nil {
		return nil, err
	}
	time.Sleep(2 * leaseTTL) // its lease may be about to be renewed, or just have been
	return n.gone(n.single, set.hosts[0])
}

// gone kills a host, and measures how long it takes until an actor answers that was there.
func (n *node) gone(what actor.Ref[any], host string) (figures, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	begun := time.Now()
	n.sys.RefAt(host, "/user/end").Tell(end{Killed: true})
	time.Sleep(time.Second) // it is dead by then
	answered := make(chan time.Duration, 1)
	every := time.NewTicker(50 * time.Millisecond)
	defer every.Stop()
	for {
		select {
		case took := <-answered:
			return figures{"": took.Seconds()}, nil
		case <-ctx.Done():
			return nil, fmt.Errorf("nothing of the killed host has answered after %v", patience)
		case <-every.C:
			go func() {
				if _, err := actor.Ask(ctx, what, question{}); err != nil {
					return // it was on its way to the killed host
				}
				select {
				case answered <- time.Since(begun):
				default:
				}
			}()
		}
	}
}
