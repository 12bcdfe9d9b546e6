package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata"
)

// share starts a node, and distributed data on it and the hosts. It waits until they are all up.
func (s setting) share() (*node, *ddata.Data, error) {
	n, err := startNode(s.hosts)
	if err != nil {
		return nil, nil, err
	}
	data, err := ddata.Start(n.cluster, ddata.Config{})
	if err != nil {
		return nil, nil, err
	}
	first, err := ddata.Use[ddata.Flag](data, "all are here")
	for err == nil {
		_, err = first.Update(context.Background(), ddata.Level{Nodes: 1 + len(s.hosts)}, ddata.Flag.On)
		if !errors.Is(err, ddata.ErrTooFewNodes) {
			break
		}
		time.Sleep(time.Millisecond)
		err = nil
	}
	return n, data, err
}

// counting returns a function that adds to one of several counters.
func counting(data *ddata.Data, counters int, level ddata.Level) (func(int) error, error) {
	var keys []ddata.Key[ddata.PNCounter]
	for i := range counters {
		key, err := ddata.Use[ddata.PNCounter](data, fmt.Sprintf("counter-%d", i))
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return func(i int) error {
		_, err := keys[i%counters].Update(context.Background(), level, func(c ddata.PNCounter) ddata.PNCounter { return c.Add(1) })
		return err
	}, nil
}

// update measures changes on this node only, beside asks to an actor on it.
func (s sizes) update(full int) func(setting) (figures, error) {
	return func(set setting) (figures, error) {
		n, data, err := set.share()
		if err != nil {
			return nil, err
		}
		change, err := counting(data, 1, ddata.Local)
		if err != nil {
			return nil, err
		}
		if set.contender == asks {
			here, err := n.sys.Spawn("host", func() actor.Actor { return &host{node: n} })
			if err != nil {
				return nil, err
			}
			change = asking(here, "")
		}
		out, err := measure(s.of(full), 1, change)
		if err != nil {
			return nil, err
		}
		return figures{"": out[""] / 1e3}, nil
	}
}

// majority measures changes that other nodes must have, many at once, beside asks to one of them.
func (s sizes) majority(full, atOnce int) func(setting) (figures, error) {
	return func(set setting) (figures, error) {
		n, data, err := set.share()
		if err != nil {
			return nil, err
		}
		change, err := counting(data, atOnce, ddata.Majority)
		if err != nil {
			return nil, err
		}
		if set.contender == asks {
			change = asking(n.hosts(set.hosts)[0], "")
		}
		return measure(s.of(full), atOnce, change)
	}
}

// majorityInTurn measures single changes that other nodes must have, and asks to one of them.
func (s sizes) majorityInTurn(full int) func(setting) (figures, error) {
	return func(set setting) (figures, error) {
		n, data, err := set.share()
		if err != nil {
			return nil, err
		}
		change, err := counting(data, 1, ddata.Majority)
		if err != nil {
			return nil, err
		}
		return inTurn(s.of(full), []string{asks, updates}, asking(n.hosts(set.hosts)[0], ""), change)
	}
}

// element is one of the set that is changed. All have the same length.
func element(i int) string { return fmt.Sprintf("element-%07d", i) }

// wire measures how many bytes travel between this node and each of the others, in both
// directions, for a change of a set; beside those of an ask with the same element.
func (s sizes) wire(full int) func(setting) (figures, error) {
	return func(set setting) (figures, error) {
		n, data, err := set.share()
		if err != nil {
			return nil, err
		}
		key, err := ddata.Use[ddata.ORSet[string]](data, "set")
		if err != nil {
			return nil, err
		}
		const size = 1000
		change := func(i int) error {
			_, err := key.Update(context.Background(), ddata.All, func(s ddata.ORSet[string]) ddata.ORSet[string] {
				return s.Add(element(i)).Remove(element(i - size))
			})
			return err
		}
		others := len(set.hosts)
		if set.contender == asks {
			others = 1
			change = func(i int) error { return asking(n.hosts(set.hosts)[0], element(i))(i) }
		}
		for i := range size {
			if err := change(i); err != nil {
				return nil, err
			}
		}
		before := n.cluster.Remote().Stats()
		for i := range s.of(full) {
			if err := change(size + i); err != nil {
				return nil, err
			}
		}
		after := n.cluster.Remote().Stats()
		bytes := after.SentBytes + after.ReceivedBytes - before.SentBytes - before.ReceivedBytes
		return figures{"": float64(bytes) / float64(s.of(full)*others)}, nil
	}
}

// collector keeps notes in a map.
type collector struct {
	notes map[string]string
	all   int
	done  *actor.Latch
}

// Receive keeps a note.
func (c *collector) Receive(_ *actor.Context, m note) {
	if c.notes[m.Text] = m.Text; len(c.notes) == c.all {
		c.done.Open()
	}
}

// newNode measures how long a new node takes to get all keys, and their memory; beside a map
// of the same texts, each of which is told.
func (s sizes) newNode(full int) func(setting) (figures, error) {
	return func(set setting) (figures, error) {
		n, err := startNode(set.hosts)
		if err != nil {
			return nil, err
		}
		hosts, keys := n.hosts(set.hosts), s.of(full)
		if _, err := ask(hosts, order{Do: fill, N: keys}); err != nil {
			return nil, err
		}
		before, begun := inUse(), time.Now()
		get := n.copied
		if set.contender == tells {
			get = n.told
		}
		kept, err := get(hosts, keys)
		took := time.Since(begun)
		if err != nil {
			return nil, err
		}
		out := figures{"took": took.Seconds(), "bytes": (inUse() - before) / float64(keys)}
		runtime.KeepAlive(kept)
		return out, nil
	}
}

// copied returns distributed data with all keys of the hosts.
func (n *node) copied(_ []actor.PID, keys int) (any, error) {
	data, err := ddata.Start(n.cluster, ddata.Config{})
	for err == nil && !data.Ready() {
		time.Sleep(time.Millisecond)
	}
	if err == nil && len(data.Keys("key-")) != keys {
		err = fmt.Errorf("%d of %d keys have arrived", len(data.Keys("key-")), keys)
	}
	return data, err
}

// told returns an actor to which a host has told all keys.
func (n *node) told(hosts []actor.PID, keys int) (any, error) {
	c := &collector{notes: map[string]string{}, all: keys, done: &actor.Latch{}}
	to, err := actor.SpawnTyped(n.sys, "collector", func() actor.Receiver[note] { return c })
	if err != nil {
		return nil, err
	}
	if _, err := ask(hosts, order{Do: send, N: keys, To: to.PID()}); err != nil {
		return nil, err
	}
	return c, n.sys.Wait(context.Background(), c.done)
}

// inUse returns the memory of the heap and of stacks in bytes.
func inUse() float64 {
	var m runtime.MemStats
	for range 3 { // pools release their memory at the second collection
		runtime.GC()
	}
	runtime.ReadMemStats(&m)
	return float64(m.HeapInuse + m.StackInuse)
}
