package contender

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// PayloadGroup is the group of the workloads whose asks carry large payloads.
const PayloadGroup = "B"

// PayloadMax is the size to which each runtime's limit on a message is raised, in bytes. The peers
// send all waiting messages as one batch, which would exceed their default of 4 MiB.
const PayloadMax = 64 << 20

// ItemBytes is the payload that one [Item] counts as: a name of 15 bytes, two numbers and a flag.
const ItemBytes = 24

// Payload describes a workload of the [PayloadGroup].
type Payload struct {
	ID, What string
	Bytes    int // size of the payload of one ask
	Asks     int // number of asks in one sample

	callers int
	// fill returns n bytes from which the payloads are taken. It is nil for a list of items.
	fill func(n int) []byte
}

// Payloads returns the workloads of the [PayloadGroup].
func Payloads() []Payload {
	return []Payload{
		{"B1", "remote asks with 16 kB of random bytes from 8 goroutines", 16_000, 8000, 8, randomBytes},
		{"B2", "a remote ask with 900 kB of random bytes", 900_000, 200, 1, randomBytes},
		{"B3", "a remote ask with 3.5 MB of JSON text", 3_500_000, 40, 1, jsonText},
		{"B4", "remote asks with 1,000 structs from 8 goroutines", 1000 * ItemBytes, 1000, 8, nil},
	}
}

// Uploader sends payloads to an actor in another process, which answers with their checksums.
type Uploader interface {
	// AskBytes returns the answer to b, which should be [Checksum] of b.
	AskBytes(b []byte) (int, error)
	// Prepare converts items to the runtime's own types, which isn't timed. The result sends them, and
	// returns the answer, which should be the sum of their checksums.
	Prepare(items []Item) (ask func() (int, error))
}

// Checksum depends on the length of b and on eight bytes of each page. Reading all bytes would take
// a noticeable part of the time that is measured.
func Checksum(b []byte) int {
	const stride = 4093 // a prime, so that the positions within the pages vary
	sum := uint32(len(b))
	for at := len(b) - 8; at >= 0; at -= stride {
		word := binary.LittleEndian.Uint64(b[at:])
		sum = 31*sum + uint32(word) + uint32(word>>32)
	}
	return int(sum >> 1)
}

// Item is an element of the lists that the workload with structs sends.
type Item struct {
	ID    int32
	Name  string
	Count int32
	Paid  bool
}

// Checksum depends on all fields of the item.
func (i Item) Checksum() int {
	sum := int(i.ID) + 3*int(i.Count) + len(i.Name)
	if i.Name != "" {
		sum += int(i.Name[len(i.Name)-1])
	}
	if i.Paid {
		sum++
	}
	return sum
}

// payloadWorkloads returns the workloads of the [PayloadGroup]. Each creates its payloads anew for a
// sample, because the garbage collector would run less often with all of them in the heap.
func payloadWorkloads(to Uploader) Workloads {
	all := Workloads{}
	for _, p := range Payloads() {
		all[p.ID] = func(s Size) (compare.Figures, error) { return Calls(p.callers, p.call(to))(s) }
	}
	return all
}

// call returns a call for [Calls]. Consecutive payloads differ, so that the processor's branch
// predictor can't learn them.
func (p Payload) call(to Uploader) func(i int) error {
	if p.fill == nil {
		return itemsCall(to, p.Bytes/ItemBytes)
	}
	const offsets, step = 1 << 20, 7919
	source := p.fill(p.Bytes + offsets)
	return func(i int) error {
		payload := source[i*step%offsets:][:p.Bytes]
		return Expect(Checksum(payload))(to.AskBytes(payload))
	}
}

func itemsCall(to Uploader, length int) func(i int) error {
	const lists = 8
	var asks [lists]func() (int, error)
	var sums [lists]int
	r := rand.New(rand.NewPCG(1, 2))
	for k := range lists {
		items := make([]Item, length)
		for i := range items {
			items[i] = Item{ID: r.Int32N(1e6), Name: fmt.Sprintf("article-%07d", r.IntN(1e7)), Count: r.Int32N(100), Paid: r.IntN(2) == 0}
			sums[k] += items[i].Checksum()
		}
		asks[k] = to.Prepare(items)
	}
	return func(i int) error { return Expect(sums[i%lists])(asks[i%lists]()) }
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // it never fails
	return b
}

// jsonText returns records of orders, which compress to about a quarter.
func jsonText(n int) []byte {
	words := strings.Fields("open paid packed shipped returned red green blue small large north south east west chair table lamp shelf")
	r := rand.New(rand.NewPCG(1, 2))
	word := func() string { return words[r.IntN(len(words))] }
	b := make([]byte, 0, n+1000)
	for id := 1_000_000; len(b) < n; id++ {
		b = fmt.Appendf(b, `{"id":%d,"customer":"c-%06x","status":%q,"title":"%s %s %s",`, id, r.IntN(1<<24), word(), word(), word(), word())
		b = fmt.Appendf(b, `"price":%d.%02d,"currency":"EUR","created":"2026-03-%02dT%02d:%02d:00Z"},`, r.IntN(500), r.IntN(100), 1+r.IntN(28), r.IntN(24), r.IntN(60))
	}
	return b[:n]
}
