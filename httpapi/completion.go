package httpapi

import (
	"encoding/json"

	"github.com/danielgtaylor/huma/v2"
)

// completion builds the text that will be decoded: the request's JSON with the defaults of absent
// fields inserted, and with integers, times and e-mail addresses in their standard form.
type completion struct {
	completed []byte // rewritten form of the input up to the offset copied; nil until a change is needed
	copied    int
	inserted  int // total length of the replacements
	// insertedMax limits what is built. Beyond it, replacements are only counted, because defaults
	// can make the text many times longer, and the request may yet be refused.
	insertedMax int
}

// rewrite replaces the JSON from start to the scanner's position, in the text that will be decoded.
func (c *checker) rewrite(start int, replacement ...[]byte) {
	if c.inTrial {
		return
	}
	for _, part := range replacement {
		c.inserted += len(part)
		if c.inserted <= c.insertedMax {
			c.completed = append(append(c.completed, c.Data[c.copied:start]...), part...)
			c.copied, start = c.Pos, c.Pos
		}
	}
}

// insertDefaults adds the defaults of the fields that an object lacks. The scanner is at the object's
// closing brace, and empty is set if it has no members.
func (c *checker) insertDefaults(schema *huma.Schema, present []member, empty bool) {
	if c.inTrial || c.stopped || len(c.errors) > 0 {
		return
	}
	for name, property := range schema.Properties { //det:ok the order of members doesn't matter
		if property.Default == nil || find(present, name) != nil {
			continue
		}
		if !empty {
			c.rewrite(c.Pos, []byte(","))
		}
		c.rewrite(c.Pos, appendQuoted(make([]byte, 0, 64), name), []byte(":"), c.literal(&property.Default))
		empty = false
	}
}

// literal returns the JSON of a value that a schema contains, such as a default.
func (c *checker) literal(value *any) []byte {
	if c.literals == nil {
		c.literals = map[*any][]byte{}
	}
	if c.literals[value] == nil {
		c.literals[value], _ = json.Marshal(*value) // it was encoded for the document
	}
	return c.literals[value]
}
