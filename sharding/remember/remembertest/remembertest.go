package remembertest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding"
)

// Open opens a store. Stores opened with the same name share their data.
type Open func(t *testing.T, name string) sharding.EntityStore

var (
	one = sharding.ShardID{Sharding: "a", Shard: 1}
	two = sharding.ShardID{Sharding: "a", Shard: 11}
)

func epoch(n uint64) actor.Epoch { return actor.Epoch{Cluster: 1, Node: 1, Count: n} }

// Test runs all tests against the stores that open returns.
func Test(t *testing.T, open Open) {
	t.Run("what runs is remembered", open.remembers)
	t.Run("only the newest host writes", open.fences)
	t.Run("for a long time", open.lasts)
	t.Run("many at once", open.many)
	t.Run("a context that has ended", func(t *testing.T) {
		done, cancel := context.WithCancel(context.Background())
		cancel()
		if _, err := open(t, "ended").Open(done, one, epoch(1)); err == nil {
			t.Error("it opens a shard after the end of the context")
		}
	})
}

// expect opens a shard and checks which entities are remembered.
func expect(t *testing.T, s sharding.EntityStore, shard sharding.ShardID, e uint64, want ...string) {
	t.Helper()
	found, err := s.Open(context.Background(), shard, epoch(e))
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	found = slices.Clone(found)
	slices.Sort(found)
	slices.Sort(want)
	if !slices.Equal(found, want) {
		t.Fatalf("%d entities are remembered, want %d: %.200q, want %.200q", len(found), len(want), found, want)
	}
}

func update(t *testing.T, s sharding.EntityStore, e uint64, started, stopped []string) {
	t.Helper()
	if err := s.Update(context.Background(), one, epoch(e), started, stopped); err != nil {
		t.Fatalf("update: %v", err)
	}
}

func (open Open) remembers(t *testing.T) {
	s := open(t, "runs")
	expect(t, s, one, 1)
	update(t, s, 1, []string{"x", "y", "z/\xff"}, nil)
	for range 2 { // repeat the update, as a caller does after an error
		update(t, s, 1, []string{"w"}, []string{"y", "never there"})
	}
	expect(t, s, one, 1, "w", "x", "z/\xff")
	expect(t, open(t, "runs"), one, 2, "w", "x", "z/\xff")
	expect(t, s, two, 1) // shards are independent
}

func (open Open) fences(t *testing.T) {
	old, next := open(t, "fenced"), open(t, "fenced")
	expect(t, old, one, 1)
	update(t, old, 1, []string{"x"}, nil)
	expect(t, next, one, 2, "x")
	if err := old.Update(context.Background(), one, epoch(1), []string{"y"}, nil); !errors.Is(err, sharding.ErrReplaced) {
		t.Errorf("the former host writes: %v, want ErrReplaced", err)
	}
	if _, err := old.Open(context.Background(), one, epoch(1)); !errors.Is(err, sharding.ErrReplaced) {
		t.Errorf("the former host opens the shard: %v, want ErrReplaced", err)
	}
	update(t, next, 2, []string{"z"}, nil)
	expect(t, next, one, 3, "x", "z")
}

func (open Open) lasts(t *testing.T) {
	s, random := open(t, "long"), rand.New(rand.NewPCG(1, 1))
	expect(t, s, one, 1)
	var running []string
	for i := range 3000 {
		id := fmt.Sprint("entity-", random.IntN(300))
		running = slices.DeleteFunc(running, func(o string) bool { return o == id })
		if random.IntN(3) > 0 {
			running = append(running, id)
			update(t, s, 1, []string{id}, nil)
		} else {
			update(t, s, 1, nil, []string{id})
		}
		if i%700 == 0 {
			expect(t, open(t, "long"), one, 1, slices.Clone(running)...)
		}
	}
}

func (open Open) many(t *testing.T) {
	s := open(t, "many")
	expect(t, s, one, 1)
	var many []string
	for i := range 20_000 {
		many = append(many, fmt.Sprintf("entity-%06d", i))
	}
	update(t, s, 1, many, nil)
	expect(t, open(t, "many"), one, 1, many...)
}
