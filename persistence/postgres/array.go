package postgres

import (
	"slices"

	"github.com/jackc/pgx/v5/pgtype"
)

// useArrayCodecs makes a connection encode the store's array parameters with [appendArray]. The
// driver's own codec allocates memory for each element. Further calls do nothing.
func useArrayCodecs(types *pgtype.Map) {
	for _, oid := range [...]uint32{pgtype.TextArrayOID, pgtype.ByteaArrayOID, pgtype.Int8ArrayOID, pgtype.Int2ArrayOID} {
		t, ok := types.TypeForOID(oid)
		if !ok {
			continue
		}
		if standard, ok := t.Codec.(*pgtype.ArrayCodec); ok {
			types.RegisterType(&pgtype.Type{Name: t.Name, OID: oid, Codec: arrayCodec{standard}})
		}
	}
}

// arrayCodec encodes the store's slice types as binary arrays. It delegates decoding, the text
// format and other Go types to pgx's codec.
type arrayCodec struct{ *pgtype.ArrayCodec }

func (c arrayCodec) PlanEncode(types *pgtype.Map, oid uint32, format int16, value any) pgtype.EncodePlan {
	if plan, element := arrayPlanOf(value); plan != nil && element == c.ElementType.OID && format == pgtype.BinaryFormatCode {
		return plan
	}
	return c.ArrayCodec.PlanEncode(types, oid, format, value)
}

// arrayPlanOf returns an encoder for the slice type of value, and the OID of its element type. plan
// is nil for an unsupported type.
func arrayPlanOf(value any) (plan pgtype.EncodePlan, element uint32) {
	switch value.(type) {
	case []string:
		return newArrayPlan(pgtype.TextOID, appendBytes[string])
	case []pgtype.Text:
		return newArrayPlan(pgtype.TextOID, appendText)
	case [][]byte:
		return newArrayPlan(pgtype.ByteaOID, appendBytea)
	case []int64:
		return newArrayPlan(pgtype.Int8OID, appendBigint)
	case []pgtype.Int8:
		return newArrayPlan(pgtype.Int8OID, appendNullable)
	case []int16:
		return newArrayPlan(pgtype.Int2OID, appendSmallint)
	}
	return nil, 0
}

// arrayPlan encodes a []T as a PostgreSQL array in the binary format.
type arrayPlan[T any] struct {
	oid     uint32
	element func(b []byte, v T) []byte
}

func newArrayPlan[T any](oid uint32, element func(b []byte, v T) []byte) (pgtype.EncodePlan, uint32) {
	return arrayPlan[T]{oid, element}, oid
}

// elementBytesTypical is the estimated size of an encoded array element, used to preallocate the
// buffer.
const elementBytesTypical = 24

func (p arrayPlan[T]) Encode(value any, b []byte) ([]byte, error) {
	all := value.([]T)
	if all == nil {
		return nil, nil // NULL
	}
	return appendArray(slices.Grow(b, len(all)*elementBytesTypical), p.oid, all, p.element), nil
}
