package message

import (
	"google.golang.org/protobuf/types/known/typepb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe-go/troupe/benchmarks/peers/internal/contender"
)

// The questions with large payloads. Each is answered with a [Number].
type (
	// Upload carries bytes.
	Upload = wrapperspb.BytesValue
	// Order carries a list of structs. Its Fields stand for the items.
	Order = typepb.Type
)

// ChecksumOfUpload returns the answer to m.
func ChecksumOfUpload(m *Upload) *Number { return &Number{Value: int64(contender.Checksum(m.Value))} }

// ChecksumOfOrder returns the answer to m.
func ChecksumOfOrder(m *Order) *Number {
	sum := 0
	for _, f := range m.Fields {
		sum += contender.Item{ID: f.Number, Name: f.Name, Count: f.OneofIndex, Paid: f.Packed}.Checksum()
	}
	return &Number{Value: int64(sum)}
}

// Uploader implements [contender.Uploader] with a function that asks the counter.
type Uploader func(question any) (answer any, err error)

// AskBytes implements [contender.Uploader].
func (ask Uploader) AskBytes(b []byte) (int, error) { return ValueOf(ask(&Upload{Value: b})) }

// Prepare implements [contender.Uploader].
func (ask Uploader) Prepare(items []contender.Item) func() (int, error) {
	fields := make([]*typepb.Field, len(items))
	for i, item := range items {
		fields[i] = &typepb.Field{Number: item.ID, Name: item.Name, OneofIndex: item.Count, Packed: item.Paid}
	}
	return func() (int, error) { return ValueOf(ask(&Order{Fields: fields})) }
}
