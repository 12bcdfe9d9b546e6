package fields

import (
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/codec"
)

// A snapshot may be older than a field of the state, and then lacks what the earlier events contribute to
// that field. Its payload can't always show this, because an encoder may omit empty fields. So a snapshot
// lists the fields that its writer knew. Only a snapshot without that list is judged by its payload.

// Listing holds four bytes for each field that a release knows in a state: the checksum of the field's
// path. It is part of the stored format of snapshots.
type Listing string

const (
	checksumSize = 4
	// maxListed limits the fields of one type in a Listing, because the number of paths can grow
	// exponentially with the depth of a type. A larger type isn't listed.
	maxListed = 4096
)

func checksumOf(path string) string {
	sum := crc32.ChecksumIEEE([]byte(path))
	return string([]byte{byte(sum >> 24), byte(sum >> 16), byte(sum >> 8), byte(sum)})
}

// structsIn calls visit for the layout of each struct that l is, or holds as the elements, values or keys
// of lists and maps, with the struct's path. It skips the layouts in around, which enclose l, and reports
// whether l holds interfaces.
func structsIn(l *layout, path string, around []*layout, visit func(l *layout, path string)) (hasInterfaces bool) {
	switch {
	case l == nil || slices.Contains(around, l):
	case l.kind == structure:
		visit(l, path)
	case l.kind == list || l.kind == mapping:
		inKeys := structsIn(l.mapKey, path+inMapKey, append(around, l), visit)
		return structsIn(l.elem, path, append(around, l), visit) || inKeys
	}
	return l != nil && l.kind == dynamic
}

// inMapKey extends the path of a map to that of its keys. The values have the path of the map itself.
const inMapKey = separator + "(key)"

// listable reports whether f has a path of its own. The fields of an embedded struct are members of the
// enclosing struct too, so moving a field into such a struct doesn't make it new.
func (f *field) listable() bool { return !f.byOption && (!f.embedded || f.kind != structure) }

// isListed reports whether a [Listing] has a path for f. It lists a struct with the JSON option embed as if
// the struct had a name. Stored snapshots do so, and would all seem to lack fields under other paths.
func (f *field) isListed() bool { return (f.listable() || f.byOption) && !f.viaOption }

// typeListing describes all fields of a registered type.
type typeListing struct {
	checksums     Listing
	hasInterfaces bool // whether a payload may contain values of other registered types
	tooLarge      bool // whether the type has more than maxListed fields
}

// listType lists the fields of l. prefix is the beginning of their paths.
func listType(l *layout, prefix string) (result typeListing) {
	var checksums strings.Builder
	var visit func(l *layout, path string, around []*layout)
	visit = func(l *layout, path string, around []*layout) {
		result.tooLarge = checksums.Len() > maxListed*checksumSize
		if result.tooLarge {
			return
		}
		hasInterfaces := structsIn(l, path, around, func(l *layout, path string) {
			for _, f := range l.members {
				if f.isListed() {
					checksums.WriteString(checksumOf(path + separator + f.name))
					visit(f.layout, path+separator+f.name, append(around, l))
				}
			}
		})
		result.hasInterfaces = result.hasInterfaces || hasInterfaces
	}
	visit(l, prefix, nil)
	result.checksums = Listing(checksums.String())
	return result
}

// List returns the fields that the running release knows in payload, a value with the wire name name.
// The result is empty if there are none, or too many.
func (x *Index) List(reg *codec.Registry, name string, payload []byte) Listing {
	r := x.root(reg, name)
	if r == nil || r.listing().tooLarge {
		return ""
	}
	all := r.listing().checksums
	for _, inner := range x.typesInInterfaces(reg, r, payload) {
		listed := listType(x.root(reg, inner).layout, inner)
		if listed.tooLarge {
			return ""
		}
		all += listed.checksums
	}
	return all
}

// typesInInterfaces returns the sorted wire names of the values that payload holds in interfaces, at any
// depth. The state's own type can't reveal them.
func (x *Index) typesInInterfaces(reg *codec.Registry, r *root, payload []byte) []string {
	if !r.listing().hasInterfaces {
		return nil
	}
	found := map[string]bool{}
	var visit func(syn syntax, value []byte)
	visit = func(syn syntax, value []byte) {
		if name, payload, ok := syn.typed(value); ok {
			if inner := x.root(reg, name); inner != nil && inner.kind != opaque {
				found[name] = true
				if inner.listing().hasInterfaces {
					visit(inner.syntax, payload)
				}
			}
			return
		}
		_, items := syn.open(value)
		for item, rest := syn.next(items); len(item) > 0; item, rest = syn.next(rest) {
			visit(syn, item)
		}
	}
	visit(r.syntax, payload)
	return slices.Sorted(maps.Keys(found))
}

// Lacking returns a field that the running release knows in payload, but that the payload's writer didn't
// know. It returns "" if there is none, apart from those with the tag `troupe:"startsZero"`.
//
// known is the writer's result of [Index.List]. If it is empty, Lacking compares payload with a new
// encoding of value, its decoded form. It then can't notice a field that the encoder omits.
func (x *Index) Lacking(s codec.Scope, name string, payload []byte, value any, known Listing) Path {
	r := x.root(s.Registry, name)
	switch {
	case r == nil || r.kind == opaque || known == r.listing().checksums && !r.listing().hasInterfaces:
		return ""
	case known == "":
		_, again, err := s.Registry.Encode(s, nil, value)
		if err != nil {
			return ""
		}
		return comparison{x, s.Registry, r.syntax}.absent(r.layout, payload, again, r.name)
	}
	checksums := map[string]bool{}
	for at := 0; at+checksumSize <= len(known); at += checksumSize {
		checksums[string(known[at:at+checksumSize])] = true
	}
	if path := unlisted(r.layout, "", nil, checksums); path != "" {
		return Path(r.name + path)
	}
	for _, inner := range x.typesInInterfaces(s.Registry, r, payload) {
		if path := unlisted(x.root(s.Registry, inner).layout, inner, nil, checksums); path != "" {
			return Path(path)
		}
	}
	return ""
}

// unlisted returns the path of a field of l that checksums has under none of its names, or "". path is
// the location of l, as the writer of checksums has spelt it.
func unlisted(l *layout, path string, around []*layout, checksums map[string]bool) (found string) {
	structsIn(l, path, around, func(l *layout, path string) {
		if found == "" {
			found = unlistedField(l, path, around, checksums)
		}
	})
	return found
}

// unlistedField is [unlisted] for a struct.
func unlistedField(l *layout, path string, around []*layout, checksums map[string]bool) string {
	storedAs := map[*field]string{}
	for _, name := range slices.Sorted(maps.Keys(l.fields)) { // includes the aliases of renamed fields
		if checksums[checksumOf(path+separator+name)] {
			storedAs[l.fields[name]] = name
		}
	}
	for _, f := range l.members {
		if f.byOption && checksums[checksumOf(path+separator+f.name)] {
			storedAs[f] = f.name
		}
		switch name, listed := storedAs[f]; {
		case !f.isListed() || !listed && f.startsZero:
		case !listed:
			return path + separator + f.name
		default:
			if inner := unlisted(f.layout, path+separator+name, append(around, l), checksums); inner != "" {
				return inner
			}
		}
	}
	return ""
}

// comparison compares a stored payload with the running release's encoding of the same value.
type comparison struct {
	index  *Index
	reg    *codec.Registry
	syntax syntax
}

// absent returns the path of a field that the encoded value again has, and stored doesn't have, or "". Both
// have the layout l, and the location path.
func (c comparison) absent(l *layout, stored, again []byte, path string) Path {
	if l.kind == opaque || l.kind == removed || string(stored) == string(again) {
		return ""
	}
	if name, payload, ok := c.syntax.typed(stored); ok {
		_, payloadAgain, _ := c.syntax.typed(again)
		if r := c.index.root(c.reg, name); r != nil {
			return comparison{c.index, c.reg, r.syntax}.absent(r.layout, payload, payloadAgain, r.name)
		}
		return ""
	}
	form, _ := c.syntax.open(again)
	olds, ok := split(c.syntax, form, stored)
	news, alsoOK := split(c.syntax, form, again)
	switch {
	case !ok || !alsoOK:
		return ""
	case l.kind == structure && form == mapping:
		return c.absentField(l, olds, news, path)
	case l.kind == structure: // stored as an array, which doesn't name its fields
		return ""
	case form == mapping:
		// A key that has gained a field no longer equals its stored form, so any two keys are compared.
		if l.mapKey != nil && len(olds) > 0 && len(news) > 0 {
			if found := c.absent(l.mapKey, olds[0], news[0], path+inMapKey); found != "" {
				return found
			}
		}
		olds, news = c.pairValues(olds, news)
	}
	for i := range min(len(olds), len(news)) {
		if found := c.absent(l.element(), olds[i], news[i], path); found != "" {
			return found
		}
	}
	return ""
}

// pairValues returns the values of the keys that two maps share, in the same order. Its arguments
// alternate between keys and values.
func (c comparison) pairValues(olds, news [][]byte) (oldValues, newValues [][]byte) {
	byKey := make(map[string][]byte, len(olds)/2)
	for entry := range slices.Chunk(olds, 2) {
		byKey[string(c.syntax.plainKey(entry[0]))] = entry[1]
	}
	for entry := range slices.Chunk(news, 2) {
		if old, ok := byKey[string(c.syntax.plainKey(entry[0]))]; ok {
			oldValues, newValues = append(oldValues, old), append(newValues, entry[1])
		}
	}
	return oldValues, newValues
}

// absentField is [comparison.absent] for a struct. olds and news alternate between names and values.
func (c comparison) absentField(l *layout, olds, news [][]byte, path string) Path {
	stored := make(map[*field][]byte, len(olds)/2)
	for entry := range slices.Chunk(olds, 2) {
		_, f := c.syntax.field(l, entry[0])
		stored[f] = entry[1]
	}
	for entry := range slices.Chunk(news, 2) {
		_, f := c.syntax.field(l, entry[0])
		switch old, isStored := stored[f]; {
		case f == nil || !isStored && f.startsZero:
		case !isStored:
			return Path(path + separator + f.name)
		case f.kind != opaque:
			if found := c.absent(f.layout, old, entry[1], path+separator+f.name); found != "" {
				return found
			}
		}
	}
	return ""
}
