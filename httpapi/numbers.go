package httpapi

import (
	"bytes"
	"math"
	"regexp"
	"strconv"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/validation"
)

// checkNumber checks the next value, which is a number.
func (c *checker) checkNumber(schema *huma.Schema) fingerprint {
	start := c.Pos
	number := c.Skip()
	if !isOrdinary(number, schema) && !c.checkUnusualNumber(schema, start) {
		return 0
	}
	if needsValidation(schema) {
		if value, err := strconv.ParseFloat(string(number), 64); err != nil {
			c.fail("a number is out of range")
		} else if !isInBounds(value, schema) || schema.Enum != nil || schema.Const != nil {
			c.validate(schema, value)
		}
	}
	if schema.MultipleOf != nil && !isMultiple(number, *schema.MultipleOf) && !isNearMultiple(number, schema) {
		c.fail(validation.MsgExpectedNumberBeMultipleOf, *schema.MultipleOf)
	}
	if !c.comparing {
		return 0
	}
	return c.ofNumber(schema, number)
}

// isInBounds spares most numbers the call of huma, which costs more than the comparisons.
func isInBounds(value float64, s *huma.Schema) bool {
	return (s.Minimum == nil || value >= *s.Minimum) && (s.ExclusiveMinimum == nil || value > *s.ExclusiveMinimum) &&
		(s.Maximum == nil || value <= *s.Maximum) && (s.ExclusiveMaximum == nil || value < *s.ExclusiveMaximum)
}

// isOrdinary reports whether number is so short and simple that it fits the Go type of schema. The
// schemas of unsigned types, and of those with fewer than 32 bits, have their own limits.
func isOrdinary(number []byte, schema *huma.Schema) bool {
	if string(number) == "-0" { // it is within those limits, but no unsigned type accepts it
		return false
	}
	for _, b := range number {
		if b > '9' || b == '.' && schema.Type == huma.TypeInteger {
			return false
		}
	}
	return len(number) <= 9 || len(number) <= 18 && schema.Format != "int32"
}

// integerDigitsMax is the length of the longest integer whose exponent is expanded.
const integerDigitsMax = 60

// checkUnusualNumber reports whether the number from start to the scanner's position suits its Go
// type. A schema counts numbers such as 5.0 and 1e3 as integers, and some clients send them, so it
// rewrites them in the form that encoding/json requires.
func (c *checker) checkUnusualNumber(schema *huma.Schema, start int) bool {
	number, t := c.Data[start:c.Pos], c.schemas.goTypes[schema]
	if t.big && !c.checkBig(number) {
		return false
	}
	if schema.Type == huma.TypeInteger && bytes.ContainsAny(number, ".eE") {
		d := parseDecimal(number, make([]byte, 0, 32))
		if d.exponent < 0 {
			c.fail("%s", validation.MsgExpectedInteger)
			return false
		}
		if len(d.digits)+d.exponent <= integerDigitsMax {
			number = d.appendInteger(make([]byte, 0, 32))
			c.rewrite(start, number)
		}
	}
	if !t.holds(number) {
		c.fail("the number doesn't fit the type %v", t.Kind())
		return false
	}
	return true
}

// bigLengthMax is the length of the longest text for a type that is based on package math/big.
const bigLengthMax = 10_000

// hugeExponent matches the numbers of package math/big whose exponent has four digits or more.
var hugeExponent = regexp.MustCompile(`^[-+]?([0-9_.]+[eEpP]|0[bBoO][0-9_.]+[eEpP]|0[xX][0-9a-fA-F_.]+[pP])[-+]?[0_]*[1-9][0-9_]{3,}$`)

// checkBig reports whether package math/big can read text at little cost. Its time grows with the
// square of the length, and the eight bytes of 1e999999 become 400 KB.
func (c *checker) checkBig(text []byte) bool {
	if len(text) > bigLengthMax || hugeExponent.Match(text) {
		c.fail("the number is too large: the limits are %d characters, and three digits in the exponent", bigLengthMax)
		return false
	}
	return true
}

// decimal is the exact value of a number, which is digits × 10^exponent. Equal numbers have equal
// fields, because digits has no leading or trailing zeros.
type decimal struct {
	negative bool
	digits   []byte // the significant digits; empty if the number is zero
	exponent int
}

// parseDecimal reads a JSON number, and appends its digits to buffer. Unlike package math/big, it
// takes linear time, whatever the exponent.
func parseDecimal(number, buffer []byte) (d decimal) {
	if at := bytes.IndexAny(number, "eE"); at >= 0 {
		exponent, _ := strconv.ParseInt(string(number[at+1:]), 10, 30) // the nearest limit, if it is out of range
		number, d.exponent = number[:at], int(exponent)
	}
	number, d.negative = bytes.CutPrefix(number, []byte("-"))
	whole, fraction, _ := bytes.Cut(number, []byte("."))
	all := bytes.TrimLeft(append(append(buffer, whole...), fraction...), "0")
	if len(all) == 0 {
		return decimal{}
	}
	d.digits = bytes.TrimRight(all, "0")
	d.exponent += len(all) - len(d.digits) - len(fraction)
	return d
}

// appendInteger appends d without an exponent, which must not be negative.
func (d decimal) appendInteger(text []byte) []byte {
	if len(d.digits) == 0 {
		return append(text, '0')
	}
	if d.negative {
		text = append(text, '-')
	}
	text = append(text, d.digits...)
	for range d.exponent {
		text = append(text, '0')
	}
	return text
}

// isMultiple reports whether number is a multiple of step. It calculates with decimal digits,
// because a step such as 0.01 has no exact binary form.
func isMultiple(number []byte, step float64) bool {
	n := parseDecimal(number, make([]byte, 0, 32))
	if len(n.digits) == 0 || step == 0 {
		return true
	}
	s := parseDecimal(strconv.AppendFloat(make([]byte, 0, 32), math.Abs(step), 'e', -1, 64), make([]byte, 0, 32))
	divisor, _ := strconv.ParseUint(string(s.digits), 10, 64) // it has at most 17 digits
	if n.exponent < s.exponent {
		return false
	}
	var remainder uint64
	for _, digit := range n.digits {
		remainder = (remainder*10 + uint64(digit-'0')) % divisor
	}
	// Each zero supplies a factor 2 and a factor 5, and the divisor has fewer than 64 of those.
	for range min(n.exponent-s.exponent, 64) {
		remainder = remainder * 10 % divisor
	}
	return remainder == 0
}

// isNearMultiple reports whether a number that needn't be an integer misses the multipleOf of schema
// only by a rounding error. A client that calculates with floats sends 0.1 + 0.2 as
// 0.30000000000000004, and 100 - 90.01 as 9.989999999999995.
func isNearMultiple(number []byte, schema *huma.Schema) bool {
	value, err := strconv.ParseFloat(string(number), 64)
	if err != nil || schema.Type == huma.TypeInteger {
		return false
	}
	// The error of a large number grows with its size, but must stay far below one step.
	tolerance := min(max(1e-9, math.Abs(value)*1e-15), math.Abs(*schema.MultipleOf)/1000)
	return math.Abs(math.Remainder(value, *schema.MultipleOf)) <= tolerance
}
