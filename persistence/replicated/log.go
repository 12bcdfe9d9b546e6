package replicated

import (
	"cmp"
	"maps"
	"slices"
)

// Version is a version vector: it maps each replica's name to a number of that replica's events. An
// event's Version counts the events that its originator had seen, including the event itself.
type Version map[string]uint64

// includes reports whether v covers every event that w covers.
func (v Version) includes(w Version) bool {
	for replica, count := range w { //det:ok the order makes no difference
		if v[replica] < count {
			return false
		}
	}
	return true
}

// has reports whether the version vector v covers the event in e.
func (v Version) has(e Entry) bool { return v[e.Origin] >= e.Version[e.Origin] }

// total returns the number of events that v covers. A causally later version always has a larger
// total.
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
	// Version counts the events that the originating replica had seen, including this one.
	// Version[Origin] is therefore the event's number at that replica, starting from 1.
	Version Version
	// Event is the application's event, as its Decide returned it.
	Event any
	// Tags are the tags that the effect added to the event; see persistence.Effect.Tag.
	Tags []string `msgpack:",omitempty"`
	// From is the replica from which the entry was received, and Position the entry's position in
	// that replica's journal. Both are zero for an event that was created locally.
	From     string
	Position uint64
	// Writer identifies the incarnation of the originating replica that created the event, and
	// Follows the incarnation that created its previous event. They distinguish events that
	// received the same number because the replica had lost part of its journal. 0 means unknown.
	Writer  uint64 `msgpack:",omitempty"`
	Follows uint64 `msgpack:",omitempty"`
	// Encoded is the event in its original encoding, including fields that other releases lack. It
	// is set only in messages, not in stored entries.
	Encoded []byte `msgpack:",omitempty"`
}

// Log is a replica's replication state: which events it has applied, and how far it has read the
// other replicas' journals. It is stored in snapshots.
type Log struct {
	// Seen holds the number of applied events from each replica. A replica's events are applied in
	// order, without gaps.
	Seen Version
	// Read holds, for each other replica, the position up to which its journal has been received.
	Read map[string]uint64
	// Length is the number of entries in the replica's own journal. The journal's last sequence
	// number can be higher, because changes to reminders use up numbers too.
	Length uint64
	// Writers holds the [Entry.Writer] of the last applied event from each replica, if it is known.
	Writers map[string]uint64 `msgpack:",omitempty"`
}

// own returns the entry for a new event of the local replica, whose name is self. n is the number
// of events that precede it in the same command.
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

// add records the stored entry e, and returns the updated log and the event's [Origin]. It modifies
// the maps of l in place.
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
		l.Read[e.From] = e.Position // may decrease if that journal was restored
	}
	l.Length++
	return l, at
}

// missing returns the entries of m that this replica lacks and can store in causal order. complete
// reports whether the replica then has all entries of the sender's journal up to m.Position. If
// not, an earlier message was lost.
//
// The entries of m are in the order of the sender's journal. The first one is of one of two kinds,
// so a lost message can't go unnoticed:
//
//   - It is the next entry that this replica lacks, so there is no gap.
//   - It is an event that the sender created. Its version vector then includes all earlier entries
//     of the sender's journal, and reveals any that this replica lacks.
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

// forked returns the name of a replica that has diverged: l and the sender of m hold different
// events from it under the same number. It returns "" if m reveals no divergence.
//
// If two histories differ, the replica with the shorter one detects it when it receives the next
// event. If they are equally long, both replicas do.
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

// counts returns how many events from the replica origin the sender of m is known to have.
func (m Message) counts(origin string) uint64 {
	n := m.Seen[origin]
	for _, e := range m.Entries {
		n = max(n, e.Version[origin])
	}
	return n
}

// lastWriter returns the [Entry.Writer] of the last event from the replica origin that the sender
// of m is known to have, or 0.
func (m Message) lastWriter(origin string) uint64 {
	writer := m.Writers[origin]
	for _, e := range slices.Backward(m.Entries) {
		if writer == 0 && e.Origin == origin {
			writer = e.Writer
		}
	}
	return writer
}

// continues reports whether m, another replica's answer to a request for its events, leaves no gap
// for a replica with the version vector seen. A gap occurs if the requested position dates from
// before the answering replica's journal was restored.
func (m Message) continues(seen Version) bool {
	lacks, complete := Log{Seen: seen}.missing(m)
	after := Version{}
	maps.Copy(after, seen)
	for _, e := range lacks {
		after[e.Origin]++
	}
	return complete && (m.More || after.includes(m.Seen))
}

// Origin identifies the replica that created an event, and the event's place in the causal order.
type Origin struct {
	// Replica is the name of the replica that made the event.
	Replica string
	// Order is a logical timestamp. It exceeds the Order of every event that the originating
	// replica had seen before.
	Order uint64
	// Concurrent reports whether the local replica has applied events that the originating replica
	// hadn't seen when it created this event. The value can differ between replicas.
	Concurrent bool
}

// After reports whether o comes after p in an order that is the same in all replicas, and in
// which effects follow their causes. To let the last change win, keep the Origin of the
// present value in the state, and ignore events that don't come after it. Every Origin comes
// after the zero one.
func (o Origin) After(p Origin) bool {
	return cmp.Or(cmp.Compare(o.Order, p.Order), cmp.Compare(o.Replica, p.Replica)) > 0
}
