package httpapi

import (
	"hash/maphash"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
)

// fingerprint is a hash of a value as the route's target receives it, so it doesn't depend on the
// value's spelling. It lets the checker find duplicates without comparing each item with every
// other. The fingerprint of null is 0.
//
// Values with the same fingerprint count as equal. The hash has a random seed, so a client can't
// construct a collision, and the odds of one among 10,000 items are below one in 100 billion.
type fingerprint uint64

// These fingerprints are arbitrary, and only need to differ.
const (
	emptyArray fingerprint = iota + 1
	emptyObject
	ofTrue
	ofFalse
)

// combine returns the fingerprint of an ordered pair.
func (c *checker) combine(a, b fingerprint) fingerprint {
	return fingerprint(maphash.Comparable(c.schemas.seed, [2]fingerprint{a, b}))
}

func (c *checker) ofText(text []byte) fingerprint {
	return fingerprint(maphash.Bytes(c.schemas.seed, text))
}

// ofNumber compares numbers exactly, unless they are about to be rounded to a float.
func (c *checker) ofNumber(schema *huma.Schema, number []byte) fingerprint {
	if bits := c.schemas.goTypes[schema].floatBits(); bits > 0 {
		rounded, _ := strconv.ParseFloat(string(number), bits) // checkNumber has checked the range
		number = strconv.AppendFloat(make([]byte, 0, 32), rounded, 'e', -1, bits)
	}
	d := parseDecimal(number, make([]byte, 0, 32))
	scale := 2 * fingerprint(d.exponent)
	if d.negative {
		scale++
	}
	return c.combine(c.ofText(d.digits), scale)
}

// ofField returns the share of a field in the fingerprint of its object, which is the sum of such
// shares. value is the fingerprint of the field's value. The share is 0 if the field would have the
// same value if it were absent.
func (c *checker) ofField(name []byte, property *huma.Schema, value fingerprint) fingerprint {
	ifAbsent := c.schemas.goTypes[property].zero
	if property.Default != nil {
		ifAbsent = &property.Default
	}
	if ifAbsent != nil && value == c.ofLiteral(property, ifAbsent) {
		return 0
	}
	return c.combine(c.ofText(name), value)
}

// ofLiteral returns the fingerprint that a value of a schema would have in a request.
func (c *checker) ofLiteral(schema *huma.Schema, value *any) fingerprint {
	key := literalIn{schema, value}
	hash, ok := c.literalPrints[key]
	if !ok {
		if c.literalPrints == nil {
			c.literalPrints = map[literalIn]fingerprint{}
		}
		c.literalPrints[key] = 0 // ends the recursion, since checking an enum's value consults the enum
		inner := checker{Scanner: jsonrules.Scanner{Data: c.literal(value)}, schemas: c.schemas, comparing: true, literalPrints: c.literalPrints}
		hash = inner.check(schema)
		c.literalPrints[key] = hash
	}
	return hash
}

// literalIn identifies a value that a schema contains, such as its default.
type literalIn struct {
	schema *huma.Schema
	value  *any
}

// checkListed checks an object or array with the given fingerprint against enum and const.
func (c *checker) checkListed(schema *huma.Schema, hash fingerprint) {
	found := len(schema.Enum) == 0
	for i := range schema.Enum {
		found = found || hash == c.ofLiteral(schema, &schema.Enum[i])
	}
	if !found || schema.Const != nil && hash != c.ofLiteral(schema, &schema.Const) {
		c.fail("expected one of the values that the document lists")
	}
}
