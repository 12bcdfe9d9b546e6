package replicated

import (
	"cmp"
	"maps"
	"slices"
)

// Version counts the events of each replica. That of an event says what its originator had
// seen, including the event itself.
type Version map[string]uint64

// includes reports whether v has all events of w.
func (v Version) includes(w Version) bool {
	for replica, count := range w { //det:ok the order makes no difference
		if v[replica] < count {
			return false
		}
	}
	return true
}

// has reports whether v counts the event of an entry.
func (v Version) has(e Entry) bool { return v[e.Origin] >= e.Version[e.Origin] }

// total is how many events v counts. If v includes w and isn't the same, it is larger.
func (v Version) total() (n uint64) {
	for _, count := range v { //det:ok a sum
		n += count
	}
	return n
}

// Entry is an event with its origin, as a replica stores it.
type Entry struct {
	// Origin is the replica that made the event.
	Origin string
	// Version is what Origin had seen then. Version[Origin] numbers its events, from 1.
	Version Version
	// Event is the event of the behaviour.
	Event any
	// Tags are those that the effect gave the event, see persistence.Effect.Tag.
	Tags []string `msgpack:",omitempty"`
	// From and Position say where the entry was read: in which replica's journal, and under
	// which number. They are empty for a replica's own events.
	From     string
	Position uint64
	// Writer identifies the start of Origin that made the event, and Follows the one that made
	// Origin's previous event. They tell apart events that got the same number, because Origin had
	// lost a part of its journal. 0 means unknown.
	Writer  uint64 `msgpack:",omitempty"`
	Follows uint64 `msgpack:",omitempty"`
	// Encoded is Event as Origin has stored it, including fields that other releases lack. Only messages have it.
	Encoded []byte `msgpack:",omitempty"`
}

// Log is what a replica knows about events, besides their effect. It is a part of snapshots.
type Log struct {
	// Seen counts the events that the replica has applied. There are no gaps in it.
	Seen Version
	// Read says up to which number the replica knows the journals of the others.
	Read map[string]uint64
	// Length is the number of entries in the replica's own journal. Changes of reminders make its last sequence number higher.
	Length uint64
	// Writers has the Writer of the last event of each replica, if it is known.
	Writers map[string]uint64 `msgpack:",omitempty"`
}

// own returns the entry for a new event of the replica self, when n others are about to be
// stored before it.
func (l Log) own(self string, writer uint64, n int, event any) Entry {
	v := maps.Clone(l.Seen)
	if v == nil {
		v = Version{}
	}
	v[self] += uint64(n) + 1
	e := Entry{Origin: self, Version: v, Event: event, Writer: writer, Follows: writer}
	if n == 0 {
		e.Follows = l.Writers[self]
	}
	return e
}

// add returns the log after an entry was stored, and where its event comes from.
func (l Log) add(e Entry) (Log, Origin) {
	if l.Seen == nil {
		l.Seen, l.Read = Version{}, map[string]uint64{}
	}
	at := Origin{Replica: e.Origin, Order: e.Version.total(), Concurrent: !e.Version.includes(l.Seen)}
	l.Seen[e.Origin] = e.Version[e.Origin]
	if l.Writers == nil {
		l.Writers = map[string]uint64{}
	}
	l.Writers[e.Origin] = e.Writer
	if e.From != "" {
		l.Read[e.From] = e.Position // it goes back if that journal was restored
	}
	l.Length++
	return l, at
}

// missing returns the entries that the replica should store of those in m. complete reports
// whether it then knows the sender's journal up to m.Position. If not, entries in between
// were lost on the way.
//
// Entries are in the order of the sender's journal. The first is the next that the replica
// doesn't know, or an event that the sender has made itself. Its version then counts all that
// is in the journal before it, so the replica can tell whether it has missed something.
func (l Log) missing(m Message) (lacks []Entry, complete bool) {
	seen := maps.Clone(l.Seen)
	if seen == nil {
		seen = Version{}
	}
	for _, e := range m.Entries {
		if seen.has(e) {
			continue
		}
		before := maps.Clone(e.Version)
		before[e.Origin]--
		if !seen.includes(before) {
			return lacks, false
		}
		seen[e.Origin]++
		lacks = append(lacks, e)
	}
	return lacks, true
}

// forked returns a replica that has given one number to two events, of which the log has one and
// the sender of m the other. It returns "" if m shows no such replica.
//
// Of two replicas with different histories, the one with the shorter history finds out when it gets
// the next event. If both are equally long, both find out.
func (l Log) forked(m Message) (origin string) {
	differs := func(origin string, number, writer uint64) bool {
		mine := l.Writers[origin]
		return number == l.Seen[origin] && mine != 0 && writer != 0 && mine != writer
	}
	for _, e := range m.Entries {
		if n := e.Version[e.Origin]; differs(e.Origin, n, e.Writer) || differs(e.Origin, n-1, e.Follows) {
			return e.Origin
		}
	}
	for _, origin := range slices.Sorted(maps.Keys(m.Writers)) {
		if differs(origin, m.Seen[origin], m.Writers[origin]) {
			return origin
		}
	}
	return ""
}

// counts returns how many events of a replica the sender of m is known to have.
func (m Message) counts(origin string) uint64 {
	n := m.Seen[origin]
	for _, e := range m.Entries {
		n = max(n, e.Version[origin])
	}
	return n
}

// lastWriter returns the writer of the last event of a replica that the sender of m is known to have, or 0.
func (m Message) lastWriter(origin string) uint64 {
	writer := m.Writers[origin]
	for _, e := range slices.Backward(m.Entries) {
		if writer == 0 && e.Origin == origin {
			writer = e.Writer
		}
	}
	return writer
}

// continues reports whether the answer m has the next events for a replica that has seen some.
// It doesn't if that replica's position is one in a journal that was restored since.
func (m Message) continues(seen Version) bool {
	lacks, complete := Log{Seen: seen}.missing(m)
	after := Version{}
	maps.Copy(after, seen)
	for _, e := range lacks {
		after[e.Origin]++
	}
	return complete && (m.More || after.includes(m.Seen))
}

// Origin says where an event comes from.
type Origin struct {
	// Replica is the name of the replica that made the event.
	Replica string
	// Order is larger than that of all events that Replica had seen before.
	Order uint64
	// Concurrent reports whether this replica has applied events that Replica hadn't seen.
	// It can differ between replicas.
	Concurrent bool
}

// After reports whether o comes after p in an order that is the same in all replicas, and in
// which effects follow their causes. To let the last change win, keep the Origin of the
// present value in the state, and ignore events that don't come after it. Every Origin comes
// after the zero one.
func (o Origin) After(p Origin) bool {
	return cmp.Or(cmp.Compare(o.Order, p.Order), cmp.Compare(o.Replica, p.Replica)) > 0
}
