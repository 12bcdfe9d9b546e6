package message

import (
	"google.golang.org/protobuf/types/known/typepb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// A message between processes must be a Protocol Buffer. These two have the right fields, and need
// no generated code here.
type (
	// Note is a one-way message with a number and a string.
	Note = typepb.EnumValue
	// Number is a question or its answer.
	Number = wrapperspb.Int64Value
)

// The messages within a process are plain structs, which are cheaper.
type (
	// Tick is a one-way message.
	Tick struct{ N int }
	// LocalNumber is a question or its answer.
	LocalNumber struct{ N int64 }
)

// Question returns the cheapest question with the number n that can reach a counter. isLocal
// specifies whether the counter runs in this process.
func Question(n int, isLocal bool) any {
	if isLocal {
		return LocalNumber{int64(n)}
	}
	return &Number{Value: int64(n)}
}

// ValueOf takes the results of an ask, and returns the number in the answer.
func ValueOf(answer any, err error) (int, error) {
	if local, ok := answer.(LocalNumber); ok {
		return int(local.N), err
	}
	n, _ := answer.(*Number) // any other answer counts as 0, and so fails the check of the result
	return int(n.GetValue()), err
}
