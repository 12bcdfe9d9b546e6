package fidelity

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// problem is the way in which a field of a copy differs from the original.
type problem uint8

const (
	otherValue problem = iota
	otherType          // an interface holds a value of another type
	otherKey           // a map lacks a key
	notStored          // the encoding omits the field
	separated          // the field shares memory in the original, but not in the copy
)

// difference is a problem of one field, in any number of the structs that have the field.
type difference struct {
	at       string
	problem  problem
	from, to reflect.Type // types in the original and in the copy, for otherType; nil for a nil interface
}

// differences is a set of differences. It is bounded by the program's types.
type differences map[difference]bool

func (all *differences) add(d difference) {
	if *all == nil {
		*all = differences{}
	}
	(*all)[d] = true
}

// maxNamed is how many differences an error describes.
const maxNamed = 4

// err returns an error that describes the differences, or nil if there are none.
func (all differences) err() error {
	var texts, sharing []string
	for d := range all { //det:ok sorted below
		switch d.problem {
		case otherValue:
			texts = append(texts, d.at+" has another value")
		case otherType:
			texts = append(texts, fmt.Sprintf("%s holds %s instead of %s", d.at, describe(d.to), describe(d.from)))
		case otherKey:
			texts = append(texts, d.at+" has another key")
		case notStored:
			texts = append(texts, d.at+" is empty, because it isn't stored")
		case separated:
			sharing = append(sharing, d.at)
		}
	}
	if len(sharing) > 0 {
		slices.Sort(sharing)
		texts = append(texts, "references to one value in "+strings.Join(sharing[:min(len(sharing), maxNamed)], " and ")+" lead to separate copies")
	}
	if len(texts) == 0 {
		return nil
	}
	slices.Sort(texts)
	return errors.New(strings.Join(texts[:min(len(texts), maxNamed)], "; "))
}

func describe(t reflect.Type) string {
	if t == nil {
		return "nil"
	}
	return "a value of type " + t.String()
}

// Remedy tells the author of a program what to do about a snapshot that differs from its state.
const Remedy = "change the state, or tag the field `troupe:\"lossy\"` if the difference can't affect the program"
