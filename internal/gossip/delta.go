package gossip

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

type (
	// Delta is a gossip message that carries only the changes since a base state, which the
	// receiver is believed to have. A receiver that lacks the base state answers with [Recent].
	Delta struct {
		From, To membership.Node
		Created  int64
		// Base and Value are the digests of the state before and after the changes.
		Base, Value uint64
		// Seen is a bitmap of the members that have seen the resulting state, in member order.
		Seen []byte
		// Gone lists the removed members, by their indexes in the base state's member list.
		Gone []int
		// Part is a partial state that holds the changes: the changed reachability records, the new
		// tombstones, and the full entry of each member that has changed or is the subject of one
		// of those records.
		Part State
	}
	// Recent asks a member to bring the sender's state up to date. Values lists the digests of the
	// states that the sender has, newest first, so that the reply can be a [Delta] from one of
	// them. If Values is empty, the sender needs the whole state.
	Recent struct {
		From, To membership.Node
		Created  int64
		Values   []uint64
	}
)

func (Delta) message()  {}
func (Recent) message() {}

// bits returns a bitmap of the members that have seen s, in member order.
func (s State) bits() []byte {
	out := make([]byte, (len(s.members)+7)/8)
	seen := s.seen
	for i, m := range s.members {
		if len(seen) > 0 && seen[0] == m.Node {
			out[i/8] |= 1 << (i % 8)
			seen = seen[1:]
		}
	}
	return out
}

// withBits returns s marked as also seen by the members in the bitmap bits. It returns s unchanged
// if the bitmap's length doesn't match the number of members.
func (s State) withBits(bits []byte) State {
	if len(bits) != (len(s.members)+7)/8 {
		return s
	}
	var more []membership.Node
	for i, m := range s.members {
		if bits[i/8]&(1<<(i%8)) != 0 {
			more = append(more, m.Node)
		}
	}
	s.seen = mergeSorted(s.seen, more, compareNodes, keepFirst)
	return s
}

// blank returns s without its data about individual nodes.
func (s State) blank() State {
	s.members, s.seen, s.reach, s.clock, s.tombs = nil, nil, Reachability{}, VClock{}, nil
	return s
}

// since returns the parts of s that base lacks, and the indexes in base of the members
// that s no longer contains.
func (s State) since(base State) (part State, gone []int) {
	part = s.blank()
	old, now := base.rows(), s.rows()
	changed := make(map[membership.Node]bool)
	i := 0
	for _, m := range now {
		for i < len(old) && old[i].Compare(m.Node) < 0 {
			gone = append(gone, i)
			i++
		}
		if i == len(old) || old[i].Node != m.Node {
			changed[m.Node] = true
			continue
		}
		if !sameMember(old[i].Member, m.Member) || old[i].count != m.count || old[i].version != m.version {
			changed[m.Node] = true
		}
		i++
	}
	for ; i < len(old); i++ {
		gone = append(gone, i)
	}
	part.reach.records = s.recordsSince(base)
	for _, r := range part.reach.records {
		changed[r.Subject] = true
	}
	for _, m := range now {
		if changed[m.Node] {
			part.addRow(m)
		}
	}
	for _, t := range s.tombs {
		if j, ok := slices.BinarySearchFunc(base.tombs, t, compareTombstones); !ok || base.tombs[j] != t {
			part.tombs = append(part.tombs, t)
		}
	}
	return part, gone
}

// recordsSince returns all reachability records of those observers that have changed any record
// between base and s.
func (s State) recordsSince(base State) (out []membership.Record) {
	for _, r := range s.reach.records {
		if base.reach.Version(r.Observer) != s.reach.Version(r.Observer) {
			out = append(out, r)
		}
	}
	return out
}

func (s *State) reserve(n int) {
	s.members = make([]Member, 0, n)
	s.clock.entries = make([]clockEntry, 0, n)
	s.reach.versions = make([]observerVersion, 0, n)
}

// addRow appends a member, which must sort after those already in s.
func (s *State) addRow(m row) {
	s.members = append(s.members, m.Member)
	if m.count > 0 {
		s.clock.entries = append(s.clock.entries, clockEntry{m.Node, m.count})
	}
	if m.version > 0 {
		s.reach.versions = append(s.reach.versions, observerVersion{m.Node, m.version})
	}
}

// patched returns the state that results from applying d to base. It returns false if the digest of
// that state differs from d.Value.
func (d Delta) patched(base State) (State, bool) {
	s := d.Part.blank()
	gone, rest := d.Gone, base.rows()
	kept := rest[:0]
	for i, m := range rest {
		if len(gone) > 0 && gone[0] == i {
			gone = gone[1:]
			continue
		}
		kept = append(kept, m)
	}
	merged := mergeSorted(kept, d.Part.rows(), func(a, b row) int { return a.Node.Compare(b.Node) },
		func(_, b row) row { return b })
	s.reserve(len(merged))
	for _, m := range merged {
		s.addRow(m)
	}
	stays := func(r membership.Record) bool {
		return s.has(r.Observer) && s.has(r.Subject) && s.reach.Version(r.Observer) == base.reach.Version(r.Observer)
	}
	var same []membership.Record
	for _, r := range base.reach.records {
		if stays(r) {
			same = append(same, r)
		}
	}
	s.reach.records = mergeSorted(same, d.Part.reach.records, compareRecords, func(_, b membership.Record) membership.Record { return b })
	s.tombs = mergeSorted(base.tombs, d.Part.tombs, compareTombstones, func(_, b Tombstone) Tombstone { return b })
	s.tombs = slices.DeleteFunc(s.tombs, func(t Tombstone) bool { return t.At <= s.Horizon })
	if s.digest() != d.Value {
		return State{}, false
	}
	return s.withBits(d.Seen), true
}

// AppendWire appends the wire form.
func (m Delta) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = appendHeader(b, m.From, m.To, m.Created)
	b = wire.AppendUint64(wire.AppendUint64(b, m.Base), m.Value)
	b = wire.AppendBytes(b, m.Seen)
	b = wire.AppendUvarint(b, uint64(len(m.Gone)))
	for _, i := range m.Gone {
		b = wire.AppendUvarint(b, uint64(i))
	}
	return appendState(b, m.Part, false), nil
}

// DecodeWire reads the wire form.
func (m *Delta) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Delta{}
	m.From, m.To, m.Created = readHeader(r)
	m.Base, m.Value = r.Uint64(), r.Uint64()
	m.Seen = readBits(r)
	n := r.Count(1)
	last := -1
	for range n {
		i := r.Uvarint()
		if r.Err() != nil || i >= maxMembers || int(i) <= last {
			r.Fail("index %d of a removed member, after index %d", i, last)
			break
		}
		last = int(i)
		m.Gone = append(m.Gone, last)
	}
	m.Part = readState(r)
	if m.Part.Created != m.Created || m.Created == 0 {
		r.Fail("changes of cluster %d in a message of cluster %d", m.Part.Created, m.Created)
	}
	return r.Err()
}

// readBits reads the bitmap of the members that have seen a state. It returns a copy, because the
// reader's buffer may be reused.
func readBits(r *wire.Reader) []byte {
	bits := r.Bytes()
	if len(bits) > maxMembers/8 {
		r.Fail("seen table of %d bytes, at most %d are allowed", len(bits), maxMembers/8)
	}
	if r.Err() != nil || len(bits) == 0 {
		return nil
	}
	return slices.Clone(bits)
}

// AppendWire appends the wire form.
func (m Recent) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(appendHeader(b, m.From, m.To, m.Created), uint64(len(m.Values)))
	for _, v := range m.Values {
		b = wire.AppendUint64(b, v)
	}
	return b, nil
}

// DecodeWire reads the wire form.
func (m *Recent) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Recent{}
	m.From, m.To, m.Created = readHeader(r)
	n := r.Count(8)
	if n > maxTrail+1 {
		r.Fail("%d values, at most %d are allowed", n, maxTrail+1)
	}
	for range n {
		if r.Err() != nil {
			break
		}
		m.Values = append(m.Values, r.Uint64())
	}
	return r.Err()
}
