package replicated

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
)

func entry(origin string, v Version) Entry { return Entry{Origin: origin, Version: v} }

func TestMissingReturnsUnseenEventsAndStopsAtACausalGap(t *testing.T) {
	a1, a2 := entry("a", Version{"a": 1}), entry("a", Version{"a": 2})
	b1 := entry("b", Version{"a": 1, "b": 1}) // caused by a1
	for title, c := range map[string]struct {
		seen     Version
		got      []Entry
		lacks    []Entry
		complete bool
	}{
		"the first event":          {nil, []Entry{a1}, []Entry{a1}, true},
		"a repeated event":         {Version{"a": 1}, []Entry{a1}, nil, true},
		"the next event":           {Version{"a": 1}, []Entry{a1, a2}, []Entry{a2}, true},
		"a gap":                    {nil, []Entry{a2}, nil, false},
		"an effect with its cause": {nil, []Entry{a1, b1}, []Entry{a1, b1}, true},
		"an effect without it":     {nil, []Entry{b1, a1}, nil, false},
		"nothing new":              {Version{"a": 2}, nil, nil, true},
	} {
		t.Run(title, func(t *testing.T) {
			lacks, complete := Log{Seen: c.seen}.missing(Message{Entries: c.got})
			require.Equal(t, c.lacks, lacks)
			require.Equal(t, c.complete, complete)
		})
	}
}

func TestOrder(t *testing.T) {
	var log Log
	first, second := log.own("b", 1, 0, nil), log.own("b", 1, 1, nil)
	log, one := log.add(first)
	_, other := Log{}.add(entry("a", Version{"a": 1}))
	log, two := log.add(second)
	require.True(t, one.After(Origin{}))
	require.True(t, one.After(other), "of events of the same order, the name decides")
	require.True(t, two.After(one) && !one.After(two))
	_, late := log.add(entry("a", Version{"a": 1}))
	require.True(t, late.Concurrent)
	require.False(t, two.Concurrent || other.Concurrent)
}

// model is a replica as a list of entries.
type model struct {
	name    string
	log     Log
	entries []Entry
	last    Origin // origin of the event that wins
}

func (m *model) store(t *testing.T, entries ...Entry) {
	for _, e := range entries {
		require.True(t, Version(m.log.Seen).includes(Version{e.Origin: e.Version[e.Origin] - 1}), "no gap")
		var at Origin
		m.log, at = m.log.add(e)
		if at.After(m.last) {
			m.last = at
		}
		m.entries = append(m.entries, e)
	}
}

// page returns the replica's answer to a pull.
func (m *model) page(pull Message) Message {
	out := Message{From: m.name, Position: m.log.Length}
	for i, e := range m.entries[pull.Position:] {
		if !pull.Seen.has(e) {
			e.From, e.Position = m.name, pull.Position+uint64(i)+1
			out.Entries = append(out.Entries, e)
		}
	}
	return out
}

// Replicas store events and receive only some of each other's messages, some of them late or twice. In
// the end all have the same events, and agree on which one is last.
func TestReplicasConverge(t *testing.T) {
	for seed := range uint64(short.Count(300)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			all := []*model{{name: "a"}, {name: "b"}, {name: "c"}}
			var travelling []Message // each may reach any replica, including its sender
			deliver := func(to *model, m Message) {
				lacks, _ := to.log.missing(m)
				to.store(t, lacks...)
			}
			for range 200 {
				r := all[random.IntN(len(all))]
				switch random.IntN(4) {
				case 0:
					e := r.log.own(r.name, 1, 0, nil)
					r.store(t, e)
					e.From, e.Position = r.name, r.log.Length
					travelling = append(travelling, Message{From: r.name, Position: r.log.Length, Entries: []Entry{e}})
				case 1:
					from := all[random.IntN(len(all))]
					travelling = append(travelling, from.page(Message{Position: r.log.Read[from.name], Seen: maps.Clone(r.log.Seen)}))
				default:
					if len(travelling) > 0 {
						deliver(r, travelling[random.IntN(len(travelling))])
					}
				}
			}
			for range all { // pulls that get through
				for _, to := range all {
					for _, from := range all {
						deliver(to, from.page(Message{Position: to.log.Read[from.name], Seen: to.log.Seen}))
					}
				}
			}
			for _, r := range all[1:] {
				require.Equal(t, all[0].log.Seen, r.log.Seen)
				require.Equal(t, all[0].last, withConcurrent(r.last, all[0].last.Concurrent))
			}
			for _, r := range all { // replaying a replica's stored events must rebuild the same log
				again := &model{}
				again.store(t, slices.Clone(r.entries)...)
				require.Equal(t, r.log, again.log)
			}
		})
	}
}

func withConcurrent(o Origin, concurrent bool) Origin { o.Concurrent = concurrent; return o }
