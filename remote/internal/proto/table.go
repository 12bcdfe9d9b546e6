package proto

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// The sections of a [NameTable]: receivers, senders and type names. TableKinds is the number of
// sections.
const (
	TableTargets = iota
	TableSenders
	TableNames
	TableKinds
)

const (
	TableMax      = 256      // maximum number of entries in each section of a name table
	maxTableKey   = 512      // maximum length in bytes of a name that can have an index
	maxTableBytes = 24 << 10 // limit on a table's total key bytes, to fit the reply buffer
	maxTally      = 1024     // maximum number of distinct names counted for each section
	tallyFirst    = 64       // messages received before the first name table is chosen
	tallyLast     = 1 << 15  // maximum number of messages between revisions of the table
	tallyLeast    = 4        // how often a name must occur before it is assigned an index
)

// NameTable assigns short indexes to the frequent receivers, senders and type names on one
// connection. The receiving node chooses the entries. A NameTable is immutable, and nil is an empty
// table.
type NameTable struct {
	Version uint64
	Keys    [TableKinds][]string
	index   [TableKinds]map[string]int
}

// NewNameTable returns a table in which the index of each key is its position in keys.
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

// AppendTable appends the frames that transmit a name table. Each frame holds keys of one section,
// and is no larger than SmallFrameMax. A final frame holds the number of keys in each section.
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

// TableReader assembles a [NameTable] from the frames written by [AppendTable]. The zero value is
// ready to use.
type TableReader struct {
	version uint64
	bytes   int
	keys    [TableKinds][]string
}

// Frame handles the body b of the next frame of a name table. It returns the table after the final
// frame, and nil before that.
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

// validKey reports whether key is a well-formed receiver, sender or type name for the table section
// kind.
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

// Tally counts how often each receiver, sender and type name occurs in the messages on a
// connection. It chooses the names that were most frequent recently for the next [NameTable].
type Tally struct {
	max    int // maximum number of entries in each section of a name table
	counts [TableKinds]map[string]int
	// Used counts how often messages have recently used each entry of the connection's [NameTable],
	// which abbreviates receivers, senders and type names.
	Used   [TableKinds][]int
	keys   [TableKinds][]string
	seen   int
	period int
}

// NewTally returns a tally for tables with up to max entries of each kind.
func NewTally(max int) *Tally { return &Tally{max: max, period: tallyFirst} }

// Count counts one occurrence of a receiver, sender or type name that was sent in full instead of
// as an index.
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

// Due counts one message, and reports whether it is time to choose a new name table with Choose.
func (t *Tally) Due() bool {
	t.seen++
	return t.seen >= t.period
}

// Choose returns the keys for the next name table, most frequent first. It returns false if the
// current table already contains all of them.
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

// Adopt records that the connection has switched to the name table with the given keys, and resets
// the counters in Used.
func (t *Tally) Adopt(keys [TableKinds][]string) {
	t.keys = keys
	for kind := range keys {
		t.Used[kind] = make([]int, len(keys[kind]))
	}
}
