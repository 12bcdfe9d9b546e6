package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
)

const (
	nestingMax     = 32 // depth of the objects and arrays that a request may contain
	fieldErrorsMax = 10 // invalid values that a response lists
)

// checker validates well-formed JSON against a schema. It checks types and field names itself, and
// passes the values that have further constraints, such as a minimum, to huma.
//
// huma alone would need the whole request as a tree of maps, which costs more than decoding it. Such
// a tree also keeps only one of two fields with the same name, whereas encoding/json uses both, so
// the other would reach the command without being validated.
type checker struct {
	scanner
	schemas  *schemas
	location string // name of the outermost value, such as "body"
	// path[:depth] leads to the current value. A step is the position of a member's name in data, or
	// -1-i for item number i of an array. It is turned into text only after an error.
	path  [nestingMax]int
	depth int

	errors []FieldError
	// completed is data[:copied] with the defaults of absent fields inserted, and with integers and
	// times in their standard form. It is nil as long as no such change is needed.
	completed []byte
	copied    int
}

// validation holds the buffers of huma.Validate.
type validation struct {
	path   huma.PathBuffer
	result huma.ValidateResult
}

var validations = sync.Pool{New: func() any { return new(validation) }}

// check validates the next value, and moves past it. schema is nil if any value is allowed.
func (c *checker) check(schema *huma.Schema) {
	schema = c.schemas.resolve(schema)
	nullable := schema.Nullable
	if ref := nullableStruct(schema); ref != nil {
		schema, nullable = c.schemas.resolve(ref), true
	}
	got := c.nextType()
	start, count, errorsBefore := c.pos, 0, len(c.errors)
	switch {
	case got == huma.TypeNull && nullable || errorsBefore == fieldErrorsMax:
		c.skip()
		return
	case schema.Type != got && schema.Type != "" && (schema.Type != huma.TypeInteger || got != huma.TypeNumber):
		c.fail("", fmt.Sprintf("expected %s, not %s", schema.Type, got))
		c.skip()
	case schema.Type == huma.TypeInteger:
		c.checkInteger()
	case schema.Format == "date-time" && c.schemas.times[schema]:
		c.checkTime()
	case got != huma.TypeObject && got != huma.TypeArray:
		c.skip()
	case c.depth == nestingMax:
		c.fail("", fmt.Sprintf("the value is nested more than %d levels deep", nestingMax))
		c.skip()
	case got == huma.TypeObject:
		c.checkObject(schema)
	default:
		count = c.checkArray(schema)
	}
	if len(c.errors) == errorsBefore && needsValidation(schema, count) {
		c.validate(schema, got, c.data[start:c.pos])
	}
}

// checkInteger moves past the next number. A schema counts numbers such as 5.0 and 1e3 as integers,
// and some clients send them, so it rewrites them in the form that encoding/json requires. Decoding
// reports the numbers that remain unsuitable.
func (c *checker) checkInteger() {
	start := c.pos
	number := c.skip()
	if !slices.ContainsFunc(number, func(b byte) bool { return b == '.' || b > '9' }) || !modestNumber.Match(number) {
		return
	}
	if exact, ok := new(big.Rat).SetString(string(number)); ok && exact.IsInt() {
		c.rewrite(start, exact.Num().Append(nil, 10))
	}
}

// checkTime moves past the next string, which is meant for a time.Time, and rewrites it in UTC. A
// message from another node arrives with its times in UTC, so an offset would make the command, and
// perhaps its id, depend on the node that has received the request.
func (c *checker) checkTime() {
	start := c.pos
	var t time.Time
	if t.UnmarshalText(unquote(c.skip())) != nil {
		c.fail("", "expected a time such as 2030-01-31T12:00:00Z")
		return
	}
	inUTC, err := t.UTC().MarshalJSON()
	if err != nil { // no response could contain the time
		c.fail("", "expected a time whose year in UTC is from 0 to 9999")
	} else if !bytes.Equal(inUTC, c.data[start:c.pos]) {
		c.rewrite(start, inUTC)
	}
}

// rewrite replaces the JSON from start to the scanner's position, in the text that will be decoded.
func (c *checker) rewrite(start int, replacement []byte) {
	c.completed = append(append(c.completed, c.data[c.copied:start]...), replacement...)
	c.copied = c.pos
}

// modestNumber matches the numbers that are short enough to be converted exactly at little cost.
var modestNumber = regexp.MustCompile(`^-?[0-9.]{1,40}([eE][+-]?[01]?[0-9])?$`)

// checkArray checks the items of the next array, and returns their number.
func (c *checker) checkArray(schema *huma.Schema) (count int) {
	c.pos++
	c.depth++
	for ; c.peek() != ']'; count++ {
		c.path[c.depth-1] = -1 - count
		c.check(schema.Items)
	}
	c.depth--
	c.pos++
	return count
}

func (c *checker) checkObject(schema *huma.Schema) {
	c.pos++
	c.depth++
	present, empty := make([]*huma.Schema, 0, 16), c.peek() == '}'
	for c.peek() != '}' {
		c.path[c.depth-1] = c.pos
		switch property := propertyNamed(schema, unquote(c.skip())); {
		case len(c.errors) == fieldErrorsMax:
			c.skip()
		case slices.Contains(present, property):
			c.fail("", "the field occurs twice")
			c.skip()
		case property != nil:
			present = append(present, property)
			c.check(property)
		case schema.AdditionalProperties == false:
			c.fail("", fmt.Sprint("unknown field; the known fields are ", slices.Sorted(maps.Keys(schema.Properties))))
			c.skip()
		default:
			values, _ := schema.AdditionalProperties.(*huma.Schema)
			c.check(values)
		}
	}
	c.depth--
	if len(present) < len(schema.Properties) {
		c.checkAbsent(schema, present, empty)
	}
	c.pos++
}

// propertyNamed returns the property that encoding/json would match with name, or nil.
func propertyNamed(schema *huma.Schema, name []byte) *huma.Schema {
	if property := schema.Properties[string(name)]; property != nil {
		return property
	}
	for known, property := range schema.Properties { //det:ok schemas.object allows at most one match
		if strings.EqualFold(known, string(name)) {
			return property
		}
	}
	return nil
}

// checkAbsent reports the required fields that an object lacks, and inserts the defaults of the
// others. The scanner is at the object's closing brace, and empty is set if it has no members.
func (c *checker) checkAbsent(schema *huma.Schema, present []*huma.Schema, empty bool) {
	for _, name := range schema.Required {
		if !slices.Contains(present, schema.Properties[name]) {
			c.fail("."+name, "the field is required")
		}
	}
	if !c.schemas.hasDefaults {
		return
	}
	for name, property := range schema.Properties { //det:ok the order of members doesn't matter
		if property.Default == nil || slices.Contains(present, property) {
			continue
		}
		if !empty {
			c.rewrite(c.pos, []byte(","))
		}
		object, _ := json.Marshal(map[string]any{name: property.Default}) // it was encoded for the document
		c.rewrite(c.pos, object[1:len(object)-1])
		empty = false
	}
}

// needsValidation reports whether a value may violate a constraint of s that the checker doesn't
// cover. items is the length of the value, if it is an array.
func needsValidation(s *huma.Schema, items int) bool {
	return s.Enum != nil || s.Const != nil || s.OneOf != nil || s.AnyOf != nil || s.AllOf != nil || s.Not != nil ||
		s.Minimum != nil || s.Maximum != nil || s.ExclusiveMinimum != nil || s.ExclusiveMaximum != nil || s.MultipleOf != nil ||
		s.MinLength != nil || s.MaxLength != nil || s.Pattern != "" || s.ContentEncoding != "" || s.Format != "" && s.Type == huma.TypeString ||
		s.MinProperties != nil || s.MaxProperties != nil || len(s.DependentRequired) > 0 ||
		s.UniqueItems || s.MinItems != nil && items < *s.MinItems || s.MaxItems != nil && items > *s.MaxItems
}

// validate lets huma check one value, whose JSON is data.
func (c *checker) validate(schema *huma.Schema, jsonType string, data []byte) {
	value, err := parseValue(jsonType, data)
	if err != nil {
		c.fail("", "a number is out of range")
		return
	}
	v := validations.Get().(*validation)
	defer validations.Put(v)
	result := &v.result
	huma.Validate(c.schemas, schema, &v.path, huma.ModeWriteToServer, value, result)
	for _, err := range result.Errors {
		message := err.Error()
		if detail, ok := errors.AsType[*huma.ErrorDetail](err); ok {
			message = detail.Message // without the value, which may be a secret
		}
		c.fail("", message)
	}
	result.Reset()
}

// parseValue decodes data into an interface, with shortcuts for the most common types.
func parseValue(jsonType string, data []byte) (any, error) {
	switch jsonType {
	case huma.TypeString:
		return string(unquote(data)), nil
	case huma.TypeNumber:
		return strconv.ParseFloat(string(data), 64)
	}
	var value any
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber() // as float64, large ids that differ would violate uniqueItems
	err := decoder.Decode(&value)
	return value, err
}

// fail records an error of the current value. suffix is appended to the value's location.
func (c *checker) fail(suffix, message string) {
	if len(c.errors) == fieldErrorsMax {
		return
	}
	location := c.location
	for _, step := range c.path[:c.depth] {
		if step < 0 {
			location += fmt.Sprintf("[%d]", -1-step)
		} else {
			name := scanner{c.data, step}
			location += fmt.Sprintf(".%.60s", unquote(name.skip()))
		}
	}
	c.errors = append(c.errors, FieldError{location + suffix, message})
}
