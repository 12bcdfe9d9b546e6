package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// patience limits each wait for the cluster.
const patience = time.Minute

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

// killed measures how long entities are gone after their host was killed.
func killed(set setting) (figures, error) {
	n, err := set.joinBalanced()
	if err != nil {
		return nil, err
	}
	for i := 0; ; i++ {
		if id := fmt.Sprintf("counter-%d", i); n.sharding.Locate(id).Node.Addr == set.ending() {
			if err := askOrdinary(n.sharding.Ref(id)); err != nil {
				return nil, err
			}
			return n.gone(n.sharding.Ref(id), set.ending())
		}
	}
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
	n.sys.RefAt(host, "/user/end").Tell(end{})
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
