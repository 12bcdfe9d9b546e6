package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/persistence"
)

// These are the names of the contenders.
const (
	plain   = "plain"   // keeps its state only in memory
	backups = "backups" // sets Backups
	early   = "early"   // also sets AnswerBeforeBackup
	durable = "durable" // is a DurableState on PostgreSQL
	saved   = "saved"   // sets Save to InDatabase, on PostgreSQL
	behind  = "behind"  // sets Save and Backups, so that its saves are written behind
)

func usesDatabase(contender string) bool {
	return contender == durable || contender == saved || contender == behind
}

// These are the names of a run's figures. All but the first are averages for one command.
const (
	commandsPerSecond = ""
	processorMicros   = "processor"
	allocations       = "allocations"
	allocatedBytes    = "bytes"
	bytesBetweenHosts = "sent"
)

// askTimeout is generous, because 64 callers queue for one entity that stores 1 MB for each of them.
const askTimeout = time.Minute

type workload struct {
	state             string // stateBytes as the table and the flag -only write it
	stateBytes        int
	hasCards          bool // whether the state is a list of cards, of which each command edits one
	callers, entities int
}

func (w workload) shape() string { return fmt.Sprintf("%dx%d", w.callers, w.entities) }

// id is also the value of -only that selects this workload.
func (w workload) id() string { return w.state + "," + w.shape() }

// among returns those of the contenders that can run this workload. The database limits the size of a state.
func (w workload) among(contenders []string) []string {
	return slices.DeleteFunc(slices.Clone(contenders), func(c string) bool { return usesDatabase(c) && w.stateBytes > persistence.PayloadMax })
}

func workloads() (all []workload) {
	for _, w := range []workload{{state: "100B", stateBytes: 100}, {state: "10kB", stateBytes: 10_000}, {state: "1MB", stateBytes: 1_000_000}} {
		for _, shape := range [][2]int{{1, 1}, {64, 1}, {64, 64}} {
			w.callers, w.entities = shape[0], shape[1]
			all = append(all, w)
		}
	}
	return append(all,
		workload{state: "100kB-cards", stateBytes: 100_000, hasCards: true, callers: 1, entities: 1},
		workload{state: "5MB-cards", stateBytes: 5_000_000, hasCards: true, callers: 1, entities: 1})
}

// selected returns the workloads and contenders that the flag -only selects. If the flag names no
// state, it selects all states, and likewise for the callers and the contenders.
func selected(only string) ([]workload, []string, error) {
	names := strings.FieldsFunc(only, func(r rune) bool { return r == ',' })
	var known []string
	all := keepNamed(workloads(), names, &known, func(w workload) string { return w.state })
	all = keepNamed(all, names, &known, workload.shape)
	contenders := keepNamed([]string{plain, backups, early, durable, saved, behind}, names, &known, func(c string) string { return c })
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, nil, fmt.Errorf("-only: there is no %q: choose from %s", name, strings.Join(known, ", "))
		}
	}
	return all, contenders, nil
}

// keepNamed returns the items that are in names, or all items if none is. It adds the names of all
// items to known.
func keepNamed[T any](items []T, names []string, known *[]string, nameOf func(T) string) []T {
	var named []T
	for _, item := range items {
		name := nameOf(item)
		if !slices.Contains(*known, name) {
			*known = append(*known, name)
		}
		if slices.Contains(names, name) {
			named = append(named, item)
		}
	}
	if len(named) == 0 {
		return items
	}
	return named
}

// measure warms the entities up, and then sends them commands for the time window.
func (n *node) measure(window time.Duration) (compare.Figures, error) {
	refs := make([]actor.Ref[change], n.entities)
	for i := range refs {
		refs[i] = n.sharding.Ref(strconv.Itoa(i))
	}
	// The first command waits for a shard, and for the first copy or the recovery. It mustn't use up the
	// time of the warm-up.
	if _, err := compare.Each(len(refs), len(refs), func(i int) error { _, err := ask(refs[i]); return err }); err != nil {
		return nil, err
	}
	warmUp, _, err := n.sendFor(refs, window/4)
	if err != nil {
		return nil, err
	}
	before, err := n.readMeters(reading{Begins: true})
	if err != nil {
		return nil, err
	}
	commands, took, err := n.sendFor(refs, window)
	if err != nil {
		return nil, err
	}
	after, err := n.readMeters(reading{})
	if err != nil {
		return nil, err
	}
	return compare.Figures{
		commandsPerSecond: float64(commands) / took.Seconds(),
		processorMicros:   float64((after.Processor - before.Processor).Microseconds()) / float64(commands),
		allocations:       float64(after.Allocations-before.Allocations) / float64(commands),
		allocatedBytes:    float64(after.Bytes-before.Bytes) / float64(commands),
		bytesBetweenHosts: float64(after.BetweenHosts-before.BetweenHosts) / float64(commands),
	}, checkChanges(refs, len(refs)+warmUp+commands)
}

// sendFor lets each caller send one command after another until d has passed, and waits for the last
// answers. It returns the number of commands, and the time including that wait.
func (n *node) sendFor(refs []actor.Ref[change], d time.Duration) (commands int, took time.Duration, err error) {
	var isOver atomic.Bool
	var total atomic.Int64
	defer time.AfterFunc(d, func() { isOver.Store(true) }).Stop()
	took, err = compare.Each(n.callers, n.callers, func(caller int) error {
		for sent := int64(1); ; sent++ {
			if _, err := ask(refs[caller%len(refs)]); err != nil || isOver.Load() {
				total.Add(sent)
				return err
			}
		}
	})
	return int(total.Load()), took, err
}

// checkChanges returns an error unless the entities have counted want changes in total.
func checkChanges(refs []actor.Ref[change], want int) error {
	var got atomic.Int64
	_, err := compare.Each(len(refs), len(refs), func(i int) error {
		changes, err := ask(refs[i])
		got.Add(int64(changes - 1)) // without this last change
		return err
	})
	if err == nil && got.Load() != int64(want) {
		return fmt.Errorf("the entities have counted %d changes, but %d were answered", got.Load(), want)
	}
	return err
}

func ask(entity actor.Ref[change]) (changes int, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	return actor.Ask(ctx, entity, change{})
}
