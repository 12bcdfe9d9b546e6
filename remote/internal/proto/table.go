package proto

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// The kinds of names that have indexes.
const (
	TableTargets = iota
	TableSenders
	TableNames
	TableKinds
)

const (
	TableMax      = 256      // entries of a kind
	maxTableKey   = 512      // bytes of a key; longer ones are never counted
	maxTableBytes = 24 << 10 // bytes of all keys, so that a table fits the reply stream
	maxTally      = 1024     // keys of a kind that are counted
	tallyFirst    = 64       // messages before the first table
	tallyLast     = 1 << 15  // messages between later ones
	tallyLeast    = 4        // how often a key must occur to get an index
)

// NameTable has the receivers, senders and type names that the receiving end has given
// indexes to. It is immutable; nil is an empty table.
type NameTable struct {
	Version uint64
	Keys    [TableKinds][]string
	index   [TableKinds]map[string]int
}

// NewNameTable returns a table in which each key has its position as index.
func NewNameTable(version uint64, keys [TableKinds][]string) *NameTable {
	t := &NameTable{Version: version, Keys: keys}
	for kind, keys := range t.Keys {
		t.index[kind] = make(map[string]int, len(keys))
		for i, key := range keys {
			t.index[kind][key] = i
		}
	}
	return t
}

func (t *NameTable) target(key []byte) (int, bool) { return t.find(TableTargets, key) }
func (t *NameTable) sender(key []byte) (int, bool) { return t.find(TableSenders, key) }

func (t *NameTable) find(kind int, key []byte) (int, bool) {
	if t == nil {
		return 0, false
	}
	i, ok := t.index[kind][string(key)]
	return i, ok
}

func (t *NameTable) name(name string) (int, bool) {
	if t == nil {
		return 0, false
	}
	i, ok := t.index[TableNames][name]
	return i, ok
}

// AppendTable appends the frames that transmit a table. Each frame has entries of one
// kind, and fits the reply stream; the last one has the number of entries of each kind.
func AppendTable(b []byte, version uint64, keys [TableKinds][]string) []byte {
	for kind, keys := range keys {
		for len(keys) > 0 {
			start := len(b)
			b = wire.AppendUvarint(BeginFrame(b, KindTable), version)
			b = append(b, byte(kind))
			for len(keys) > 0 && len(b)-start+len(keys[0]) < SmallFrameMax-8 {
				b = wire.AppendString(b, keys[0])
				keys = keys[1:]
			}
			b = EndFrame(b, start)
		}
	}
	start := len(b)
	b = wire.AppendUvarint(BeginFrame(b, KindTable), version)
	b = append(b, TableKinds)
	for _, keys := range keys {
		b = wire.AppendUvarint(b, uint64(len(keys)))
	}
	return EndFrame(b, start)
}

// TableReader assembles a table from its frames. The zero value is ready.
type TableReader struct {
	version uint64
	bytes   int
	keys    [TableKinds][]string
}

// Frame takes the fields of the next frame. With the last one it returns the table.
func (t *TableReader) Frame(b []byte) (*NameTable, error) {
	r := wire.NewReader(b)
	version, kind := r.Uvarint(), r.Byte()
	if version != t.version {
		*t = TableReader{version: version}
	}
	if kind > TableKinds {
		r.Fail("table of kind %d", kind)
	}
	if r.Err() != nil {
		return nil, r.Err()
	}
	if kind == TableKinds {
		return t.last(r)
	}
	for r.Len() > 0 && r.Err() == nil {
		key := r.String()
		t.bytes += len(key)
		if r.Err() == nil && !validKey(int(kind), key) {
			r.Fail("key %.40q of kind %d", key, kind)
		}
		t.keys[kind] = append(t.keys[kind], key)
	}
	if len(t.keys[kind]) > TableMax || t.bytes > maxTableBytes {
		r.Fail("table of %d entries and %d bytes", len(t.keys[kind]), t.bytes)
	}
	return nil, r.Err()
}

func (t *TableReader) last(r *wire.Reader) (*NameTable, error) {
	done := *t
	*t = TableReader{}
	for kind, keys := range done.keys {
		if n := r.Uvarint(); r.Err() == nil && n != uint64(len(keys)) {
			r.Fail("table %d has %d entries of kind %d, not %d", done.version, len(keys), kind, n)
		}
	}
	if r.Err() != nil {
		return nil, r.Err()
	}
	return NewNameTable(done.version, done.keys), nil
}

// validKey reports whether a message could have the key in place of its index.
func validKey(kind int, key string) bool {
	if key == "" || len(key) > maxTableKey {
		return false
	}
	r := wire.NewReader([]byte(key[1:]))
	switch kind {
	case TableTargets:
		return new(refName).readTarget(r, key[0]) && r.Len() == 0
	case TableSenders:
		return new(refName).readSender(r, key[0]) && r.Len() == 0
	}
	return true
}

// Tally counts the receivers, senders and type names of the messages on a stream, and
// chooses the most frequent recent ones for the next table.
type Tally struct {
	max    int // entries of a kind
	counts [TableKinds]map[string]int
	Used   [TableKinds][]int // by index of the current table
	keys   [TableKinds][]string
	seen   int
	period int
}

// NewTally returns a tally for tables with up to max entries of each kind.
func NewTally(max int) *Tally { return &Tally{max: max, period: tallyFirst} }

// Count counts a key that was sent by name.
func (t *Tally) Count(kind int, key []byte) {
	counts := t.counts[kind]
	if n, ok := counts[string(key)]; ok {
		counts[string(key)] = n + 1
		return
	}
	if len(counts) >= maxTally || len(key) > maxTableKey {
		return
	}
	if counts == nil {
		counts = map[string]int{}
		t.counts[kind] = counts
	}
	counts[string(key)] = 1
}

// Due counts a message and reports whether it is time for Choose.
func (t *Tally) Due() bool {
	t.seen++
	return t.seen >= t.period
}

// Choose returns the keys of the next table, the most frequent first. It returns false if the
// present table has them all.
func (t *Tally) Choose() ([TableKinds][]string, bool) {
	t.seen, t.period = 0, min(4*t.period, tallyLast)
	news, size := false, 0
	var next [TableKinds][]string
	for kind := range TableKinds {
		counts := t.counts[kind]
		if counts == nil {
			counts = map[string]int{}
		}
		present := map[string]bool{}
		for i, key := range t.keys[kind] {
			counts[key] += t.Used[kind][i]
			t.Used[kind][i] = 0
			present[key] = true
		}
		next[kind] = t.best(counts)
		for i, key := range next[kind] {
			size += len(key)
			if size > maxTableBytes {
				next[kind] = next[kind][:i]
				break
			}
			news = news || !present[key]
		}
		t.counts[kind] = halved(counts)
	}
	return next, news
}

// best returns the most frequent keys.
func (t *Tally) best(counts map[string]int) []string {
	var keys []string
	for key, n := range counts { //det:ok sorted below
		if n >= tallyLeast {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	return keys[:min(len(keys), t.max)]
}

// halved halves the counts, so that recent messages weigh more, and forgets rare keys.
func halved(counts map[string]int) map[string]int {
	for key, n := range counts { //det:ok every entry for itself
		n /= 2
		if n == 0 {
			delete(counts, key)
		} else {
			counts[key] = n
		}
	}
	return counts
}

// Adopt makes keys the current table, whose uses are counted in Used.
func (t *Tally) Adopt(keys [TableKinds][]string) {
	t.keys = keys
	for kind := range keys {
		t.Used[kind] = make([]int, len(keys[kind]))
	}
}
