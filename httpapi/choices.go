package httpapi

import (
	"slices"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/validation"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
)

// A huma.SchemaProvider may combine schemas with oneOf, anyOf, allOf and not. The checker tries each
// of them on the value. Such a trial changes nothing in the text that will be decoded, so it accepts
// times and e-mail addresses only in their standard form.

func hasChoices(s *huma.Schema) bool {
	return s.OneOf != nil || s.AnyOf != nil || s.AllOf != nil || s.Not != nil
}

// choice identifies a schema with choices, and the position of a value that is checked against it.
type choice struct {
	schema *huma.Schema
	start  int
}

// checkChoices checks the value that begins at start, and that the scanner has just passed.
func (c *checker) checkChoices(schema *huma.Schema, start int) {
	if !c.inTrial || c.Pos-start <= len("{}") || c.Data[start] != '{' && c.Data[start] != '[' {
		if mistake := c.tryChoices(schema, start); mistake != "" {
			c.fail("%s", mistake)
		}
		return
	}
	// Each alternative of an outer choice may arrive at this value again. Without the cache, the time
	// for a recursive schema would double with each level of nesting.
	valid, known := c.verdicts[choice{schema, start}]
	if !known {
		valid = c.tryChoices(schema, start) == ""
		if c.verdicts == nil {
			c.verdicts = map[choice]bool{}
		}
		c.verdicts[choice{schema, start}] = valid
	}
	c.stopped = !valid
}

// tryChoices returns what is wrong with the value at start, or "".
func (c *checker) tryChoices(schema *huma.Schema, start int) (mistake string) {
	matches := func(alternatives ...*huma.Schema) (count int) {
		end, wasInTrial := c.Pos, c.inTrial
		for _, alternative := range alternatives {
			c.Pos, c.inTrial = start, true
			c.check(alternative)
			if !c.stopped {
				count++
			}
			c.stopped = false
		}
		c.Pos, c.inTrial = end, wasInTrial
		return count
	}
	oneOf := schema.OneOf
	if oneOf != nil && schema.Discriminator != nil {
		oneOf = c.discriminate(schema, start)
	}
	switch {
	case schema.OneOf != nil && matches(oneOf...) != 1:
		return "expected value to match exactly one schema"
	case schema.AnyOf != nil && !slices.ContainsFunc(schema.AnyOf, func(s *huma.Schema) bool { return matches(s) == 1 }):
		return validation.MsgExpectedMatchAtLeastOneSchema
	case matches(schema.AllOf...) < len(schema.AllOf):
		return "expected value to match all of its schemas"
	case schema.Not != nil && matches(schema.Not) == 1:
		return validation.MsgExpectedNotMatchSchema
	}
	return ""
}

// discriminate returns the alternatives of oneOf that the discriminator leaves for the value at start.
func (c *checker) discriminate(schema *huma.Schema, start int) (alternatives []*huma.Schema) {
	object := jsonrules.Scanner{Data: c.Data, Pos: start + 1}
	if c.Pos == start || c.Data[start] != '{' {
		return schema.OneOf
	}
	for object.HasMore() {
		name, value := jsonrules.Unquote(object.Skip()), object.Skip()
		if string(name) != schema.Discriminator.PropertyName {
			continue
		}
		alternatives = schema.OneOf
		if mapped := c.schemas.SchemaFromRef(schema.Discriminator.Mapping[string(jsonrules.Unquote(value))]); mapped != nil {
			alternatives = []*huma.Schema{mapped}
		}
	}
	return alternatives
}
