package fieldrecord

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/fields"
	"github.com/troupe-go/troupe/internal/wire"
)

// maxKnown limits the versions of one type that a record remembers. A rollback to an older one is
// compared like a new release.
const maxKnown = 1000

// record holds the history of each stored type, by wire name. Its JSON form is a stored format.
type record map[string]*history

// history describes the versions of one type that hosts have started with.
type history struct {
	Known  []string       `json:"known"`  // digests of all versions, oldest first
	Newest fields.Outline `json:"newest"` // the version that was added last
	// RolledBack is set if the latest start was that of an earlier version. The next release may
	// then descend from either version, so it is compared with both.
	RolledBack *fields.Outline `json:"rolledBack,omitempty"`
	// Rebuildable is set while the type has only been stored in snapshots whose events all exist.
	Rebuildable bool `json:"rebuildable,omitempty"`
}

// storedType is a type of the running release that may be in the journal.
type storedType struct {
	*codec.Type
	outline fields.Outline
	// holder is the wire name of a type that may hold this one in an interface, or "" if this one is
	// stored by itself.
	holder string
	// isRebuildable is set if this release stores the type only in snapshots, and deletes no events.
	isRebuildable bool
}

func digestOf(o fields.Outline) string {
	encoded, _ := json.Marshal(o) // an outline consists of strings and numbers
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:8])
}

// decodeRecord returns the record in payload, which is empty if there is none yet.
func decodeRecord(payload []byte) (record, error) {
	var stored record
	if len(payload) > 0 {
		if err := json.Unmarshal(payload, &stored); err != nil {
			return record{}, err
		}
	}
	r := record{}
	maps.Copy(r, stored) // stored is nil after "null"
	maps.DeleteFunc(r, func(_ string, h *history) bool { return h == nil })
	return r, nil
}

// historiesOf returns the histories of the wire name and the aliases of t, because t decodes the payloads
// of all those names.
func (r record) historiesOf(reg *codec.Registry, t *codec.Type) (found []*history) {
	for _, name := range slices.Sorted(maps.Keys(r)) {
		if named, err := reg.Named(name); err == nil && named == t {
			found = append(found, r[name])
		}
	}
	return found
}

// compare returns an error for each field of types that may have been renamed.
func (r record) compare(reg *codec.Registry, types []storedType) error {
	var errs []error
	for _, t := range types {
		var renames []fields.Rename
		for _, h := range r.historiesOf(reg, t.Type) {
			renames = append(renames, h.renamesIn(t)...)
		}
		for i, rename := range renames {
			if !slices.Contains(renames[:i], rename) {
				errs = append(errs, t.refusal(rename))
			}
		}
	}
	return errors.Join(errs...)
}

func (h *history) renamesIn(t storedType) []fields.Rename {
	if slices.Contains(h.Known, digestOf(t.outline)) {
		return nil
	}
	isJSON := t.EncodingID() == wire.EncodingJSON
	renames := t.outline.RenamesSince(h.Newest, isJSON)
	if h.RolledBack != nil {
		renames = append(renames, t.outline.RenamesSince(*h.RolledBack, isJSON)...)
	}
	// An entity skips a snapshot that lacks a field, and replays its events, unless the field starts at zero.
	if h.Rebuildable && t.isRebuildable {
		renames = slices.DeleteFunc(renames, func(r fields.Rename) bool { return !r.StartsZero })
	}
	return renames
}

func (t storedType) refusal(r fields.Rename) error {
	subject := t.Name()
	if t.holder != "" {
		subject += ", which an interface in " + t.holder + " may hold,"
	}
	return fmt.Errorf("%s has lost the field %s and gained %s since an earlier release used this journal: "+
		"if you have renamed the field, keep its stored name with the tag `%s:%q`, or its stored values would read as zero; "+
		"if you have replaced it, add _ struct{} `removed:%[5]q` to its struct",
		subject, r.Within+r.Lost, r.Within+r.Gained, t.Encoding(), r.Lost)
}

// add notes that a host has started with types.
func (r record) add(reg *codec.Registry, types []storedType) {
	for _, t := range types {
		if r[t.Name()] == nil {
			r[t.Name()] = &history{Rebuildable: true}
		}
		for _, h := range r.historiesOf(reg, t.Type) {
			h.add(t)
		}
	}
}

func (h *history) add(t storedType) {
	h.Rebuildable = h.Rebuildable && t.isRebuildable
	switch digest := digestOf(t.outline); {
	case !slices.Contains(h.Known, digest):
		h.Known = append(h.Known[max(len(h.Known)-maxKnown+1, 0):], digest)
		h.Newest, h.RolledBack = t.outline, nil
	case digest == digestOf(h.Newest):
		h.RolledBack = nil
	default:
		h.RolledBack = &t.outline
	}
}
