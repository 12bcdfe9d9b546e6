package fidelity

import (
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/clone"
	"github.com/troupe-go/troupe/internal/storage/fields"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// Checker examines states, and caches its analysis of their types. The zero Checker is ready for use,
// and is safe for concurrent use.
type Checker struct {
	plans sync.Map // maps each planKey to its *plan
}

// Level specifies how a copy was made, and so which differences a comparison looks for.
type Level uint8

const (
	// Encoded is for a copy that only the codec has made. Parts that the codec always preserves
	// aren't compared.
	Encoded Level = iota
	// Adapted is for a copy that has passed through the program's adapters, which may change any part.
	// As with Encoded, time zones don't count, and an empty slice or map equals nil.
	Adapted
	// Exact is for a program that hasn't asked for snapshots, and so hasn't accepted their changes.
	// Time zones, nil slices and maps, and the private fields of types that encode themselves all count.
	Exact
)

// form specifies how a walk treats the values of a type.
type form uint8

const (
	ignored  form = iota
	scalar        // a boolean, a number or a string
	instant       // a time.Time
	opaque        // a value whose private parts can't be judged
	omitted       // a field that the encoding doesn't store
	optional      // a field that the encoding doesn't store if its IsZero method returns true
	pointer
	dynamic // an interface
	slice
	array
	mapping
	structure
)

// traits summarise what the values of a type may contain, at any depth.
type traits uint8

const (
	changeable  traits = 1 << iota // parts that may differ in a copy
	hasPointers                    // pointers that must not be shared, or interfaces, which may hold some
	hasSlices                      // slices into which such a pointer may point
	mayRecur                       // types that contain themselves, or interfaces, through which a value may reach itself
)

// plan describes how to examine the values of one Go type.
type plan struct {
	form     form
	traits   traits
	typ      reflect.Type
	encoding fields.Encoding // encoding of the enclosing registered type; zero unless the level is Encoded
	elem     *plan           // plan for the target of a pointer, or for the elements of a collection
	elemSize uintptr
	fields   []field
	omits    func(reflect.Value) bool // reports whether an optional field is left out; elem is its plan otherwise

	// shareable is set for a pointer or a slice whose targets may have several references.
	shareable bool
	// keysMayChange is set for a map whose keys may not equal their decoded copies.
	keysMayChange bool
	// isComplete is false while the plans of the parts are being built.
	isComplete bool
	// hasPrivate is set for a struct with an unexported field that is compared.
	hasPrivate bool
	// omittedField is the result of [Checker.OmittedField]. It is set only in the outermost plan.
	omittedField string
}

// field is a field of a struct that is examined.
type field struct {
	*plan
	index int
	name  string // such as "shop.Cart.Lines"
}

// wanted returns the traits of the parts that a walk from the root p has to visit. Slices matter only
// if a pointer may point into them.
func (p *plan) wanted() traits {
	if p.traits&hasPointers != 0 {
		return changeable | hasSlices
	}
	return changeable
}

type planKey struct {
	typ      reflect.Type
	level    Level
	encoding fields.Encoding
}

// planOf returns the plan for a state of type t, or for a value of that type in an interface. A type
// that isn't registered has the encoding outer. reg may be nil unless the level is Encoded.
func (c *Checker) planOf(reg *codec.Registry, level Level, t reflect.Type, outer fields.Encoding) *plan {
	key := planKey{t, level, outer}
	if level == Encoded {
		if registered, err := reg.OfType(t); err == nil {
			key.encoding = fields.EncodingOf(registered)
		}
	}
	if known, ok := c.plans.Load(key); ok {
		return known.(*plan)
	}
	b := planner{level: level, encoding: key.encoding, made: map[reflect.Type]*plan{}}
	root := b.plan(t)
	b.spreadTraits()
	root.omittedField = b.findOmitted()
	c.plans.Store(key, root)
	return root
}

// planner creates the plans for a type and for the types that it contains.
type planner struct {
	level    Level
	encoding fields.Encoding
	made     map[reflect.Type]*plan
	all      []*plan // the values of made, outermost first
}

func (b *planner) plan(t reflect.Type) *plan {
	if p := b.made[t]; p != nil {
		if !p.isComplete && b.level != Encoded {
			p.traits |= mayRecur
		}
		return p
	}
	p := &plan{form: b.formOf(t), typ: t, encoding: b.encoding}
	b.made[t], b.all = p, append(b.all, p) // before the recursion, because the type may contain itself
	switch p.form {
	case structure:
		b.addFields(p)
	case pointer, slice, array, mapping:
		p.elem, p.elemSize = b.plan(t.Elem()), t.Elem().Size()
		p.shareable = p.elemSize == 0 || t.Elem().Kind() == reflect.String || clone.IsImmutable(t.Elem()) ||
			p.form == slice && b.level == Encoded && isReference(t.Elem().Kind()) // the codec refuses pointers to such elements
		p.keysMayChange = p.form == mapping && (b.level != Encoded || !b.isPlain(t.Key()))
	}
	p.traits, p.isComplete = p.traits|b.ownTraits(p), true
	return p
}

func (b *planner) formOf(t reflect.Type) form {
	kind := t.Kind()
	switch {
	case t.Size() == 0 || clone.IsLock(t):
		return ignored
	case b.level == Encoded:
		if isScalar(kind) || b.encoding.IsOpaque(t) {
			return ignored
		}
	case isScalar(kind):
		return scalar
	case t == reflect.TypeFor[time.Time]() && b.level == Adapted:
		return instant
	case clone.IsShared(t), fields.DecodesItself(t) && (kind != reflect.Array || !isScalar(t.Elem().Kind())):
		return opaque
	}
	switch kind {
	case reflect.Pointer:
		return pointer
	case reflect.Interface:
		return dynamic
	case reflect.Slice:
		return slice
	case reflect.Array:
		return array
	case reflect.Map:
		return mapping
	case reflect.Struct:
		return structure
	}
	return opaque // a function, a channel or an unsafe pointer
}

func isScalar(kind reflect.Kind) bool { return kind <= reflect.Complex128 || kind == reflect.String }

func isReference(kind reflect.Kind) bool {
	return kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map || kind == reflect.Interface
}

func (b *planner) addFields(p *plan) {
	for f := range p.typ.Fields() {
		if f.Name == "_" || f.Type.Size() == 0 || clone.IsLock(f.Type) || journals.HasOption(f.Tag, "lossy") {
			continue
		}
		examined := field{index: f.Index[0], name: f.Name}
		if p.typ.Name() != "" {
			examined.name = p.typ.String() + "." + f.Name
		}
		if b.level == Encoded && b.encoding.Omits(f) {
			examined.plan = &plan{form: omitted, traits: changeable, typ: f.Type}
		} else {
			examined.plan = b.storedField(f)
			p.hasPrivate = p.hasPrivate || b.level != Encoded && !f.IsExported()
		}
		p.fields = append(p.fields, examined)
	}
}

// storedField returns the plan for a field that the encoding stores.
func (b *planner) storedField(f reflect.StructField) *plan {
	p, omits := b.plan(f.Type), b.encoding.OmitsByMethod(f)
	if omits == nil {
		return p
	}
	wrapper := &plan{form: optional, traits: changeable, typ: f.Type, elem: p, omits: omits}
	b.all = append(b.all, wrapper)
	return wrapper
}

// isPlain reports whether every map key of type t equals its decoded copy.
func (b *planner) isPlain(t reflect.Type) bool {
	switch {
	case b.encoding.IsOpaque(t):
		return false
	case t.Kind() == reflect.Array:
		return b.isPlain(t.Elem())
	case t.Kind() == reflect.Struct:
		for f := range t.Fields() {
			if f.Type.Size() > 0 && (b.encoding.Omits(f) || !b.isPlain(f.Type)) {
				return false
			}
		}
		return true
	}
	return isScalar(t.Kind())
}

// ownTraits returns the traits of p, without those of its parts.
func (b *planner) ownTraits(p *plan) (own traits) {
	if b.level != Encoded && p.form != ignored {
		own = changeable
	}
	switch {
	case p.form == dynamic && b.level != Encoded:
		return changeable | hasPointers | mayRecur
	case p.form == dynamic, p.form == pointer && !p.shareable:
		return changeable | hasPointers
	case p.form == mapping:
		return changeable
	case p.form == slice && !p.shareable:
		return own | hasSlices
	}
	return own
}

// spreadTraits adds the traits of its parts to each plan, and then removes the fields without traits.
// Types that contain each other need several rounds.
func (b *planner) spreadTraits() {
	for grown := true; grown; {
		grown = false
		for _, p := range slices.Backward(b.all) {
			before := p.traits
			if p.elem != nil {
				p.traits |= p.elem.traits
			}
			for _, f := range p.fields {
				p.traits |= f.traits
			}
			grown = grown || p.traits != before
		}
	}
	for _, p := range b.all {
		p.fields = slices.DeleteFunc(p.fields, func(f field) bool { return f.traits == 0 })
	}
}

// OmittedField returns the name of a field in the registered type t that is never stored, or "" if there
// is none. It can't see the fields of values in interfaces.
func (c *Checker) OmittedField(reg *codec.Registry, t reflect.Type) string {
	return c.planOf(reg, Encoded, t, fields.Encoding{}).omittedField
}

// findOmitted returns the name of the first omitted field in the plans, or "".
func (b *planner) findOmitted() string {
	for _, p := range b.all {
		for _, f := range p.fields {
			if f.form == omitted {
				return f.name
			}
		}
	}
	return ""
}
