package projection

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/persistence"
)

// source identifies the journal, the filter and the number of parts for which a projection's
// progress is valid. It is stored with the progress as JSON, so the field names must not change.
type source struct {
	Journal string `json:"journal,omitempty"` // id of the journal; empty if it reports none
	selection
	Parts int `json:"parts,omitempty"` // total number of parts; 0 if not shared
}

// selection is the normalised form of a persistence.Filter, which is stored and compared to detect
// a changed filter.
type selection struct {
	ID     string `json:"id,omitempty"`
	Kind   string `json:"kind,omitempty"`
	Tag    string `json:"tag,omitempty"`
	Slices [2]int `json:"slices"` // first and last slice that the filter selects
}

func newSource(journal string, f persistence.Filter, parts int) source {
	first, last := f.Slices()
	valid := func(s string) string { return string([]rune(s)) } // replace invalid UTF-8, as JSON does
	return source{journal, selection{valid(f.ID), valid(f.Kind), valid(f.Tag), [2]int{first, last}}, parts}
}

func encode[T source | selection | witnessedSource](v T) string {
	text, _ := json.Marshal(v) // can't fail for these types
	return string(text)
}

// sameJournal reports whether s and o may refer to the same journal: their ids are equal, or one is
// unknown.
func (s source) sameJournal(o source) bool {
	return s.Journal == o.Journal || s.Journal == "" || o.Journal == ""
}

// sameWhole reports whether s and o may be parts of the same projection: their journals and filters
// match, ignoring the slices.
func (s source) sameWhole(o source) bool {
	o.Slices = s.Slices
	return s.sameJournal(o) && s.selection == o.selection
}

// record is the stored progress of one projection, together with its encoded [source]. It is zero
// for a projection that the store doesn't know.
type record struct {
	progress Progress
	// source is the JSON description of the journal, filter and number of parts. It is empty if
	// none was recorded, as in earlier releases.
	source string
}

// bound decodes the journal, filter and number of parts that are stored in r. ok is false if none
// are recorded.
func (r record) bound() (s source, ok bool) {
	return s, json.Unmarshal([]byte(r.source), &s) == nil
}

// refusal is the error of a claim that finds stored progress which doesn't match the projection's
// journal, filter or number of parts.
type refusal struct {
	halt     halt
	progress Progress
}

func (r *refusal) Error() string { return r.halt.text }

func (r record) refuse(kind haltKind, format string, args ...any) error {
	return &refusal{halt{kind: kind, text: "stopped: " + fmt.Sprintf(format, args...)}, r.progress}
}

// recorded returns the JSON that Save must store with the progress, or "" if the stored value
// should stay unchanged. The JSON identifies the projection's journal and filter (see [source]),
// and some recently handled events, by which a restore of the journal is detected.
func (c *call) recorded() string {
	if !c.accept && len(c.witnesses) == 0 {
		return ""
	}
	return encode(witnessedSource{c.source, c.witnesses})
}

// checkRecord reserves the projection's name in store, and checks that the stored record r matches
// the projection's journal, filter and number of parts. It returns the encoded source to store, or
// "" to keep the stored one. family must return at least the records whose names begin with
// c.whole; they reveal a changed number of parts.
func (c *call) checkRecord(ctx context.Context, store any, name string, r record, family func() (map[string]record, error)) (string, error) {
	// The application is calling Claim directly, so there is no projection to compare with.
	if c.hold == nil {
		return "", nil
	}
	if err := c.hold(store); err != nil || c.accept {
		return "", err
	}
	own, begun := c.source, !r.progress.Offset.IsZero()
	was, bound := r.bound()
	own.Journal = cmp.Or(own.Journal, was.Journal)
	switch {
	case bound && c.node.has(was) && was.Kind == own.Kind:
		return "", nodeProgress{r}
	case bound && was == own:
		c.witnesses = r.witnesses()
		return "", nil
	case bound && !was.sameJournal(own):
		return "", r.refuse(haltSource, "its progress belongs to journal %s, but it reads journal %s. If another application uses the name %q, choose another name "+
			"or set SQLOffsets.Schema; if the journal was replaced, empty the target and rewind the projection", was.Journal, own.Journal, name)
	case bound && begun && was.selection != own.selection && was.Parts != own.Parts:
		return "", r.refuse(haltSource, partsText, max(was.Parts, 1), max(own.Parts, 1))
	case bound && begun && was.selection != own.selection:
		return "", r.refuse(haltFilter, "its progress belongs to the filter %s, but its filter is %s. Restore the filter, resume the projection to apply "+
			"the new filter from its offset on, or empty the target and rewind it", encode(was.selection), encode(own.selection))
	}
	if c.unbound == nil && (!bound || !begun) {
		all, err := family()
		if err != nil {
			return "", err
		}
		if parts := c.otherParts(name, all); parts > 0 {
			return "", r.refuse(haltSource, partsText, parts, max(own.Parts, 1))
		}
	}
	if begun && was.Journal == "" && own.Journal != "" { // progress of an earlier release may be another journal's
		switch err := c.issued(ctx, r.progress.Offset); {
		case errors.Is(err, persistence.ErrOffsetAhead):
			return "", &refusal{ahead(err), r.progress}
		case err != nil: // the next read fails too, and leads to another claim
			return "", nil
		}
	}
	return encode(own), nil
}

const partsText = "its progress was stored for %d parts, but it has %d, so events would be skipped or handled twice. " +
	"Restore the number of parts, or rebuild the target under a new name"

// otherParts detects a change in a projection's number of parts. If the records in all show that
// the projection c.whole has stored progress with a different number of parts than it has now,
// otherParts returns that stored number. Otherwise it returns 0.
func (c *call) otherParts(name string, all map[string]record) int {
	own := c.source
	_, exists := all[name]
	count, highest, unrecorded := 0, 0, false
	for _, other := range slices.Sorted(maps.Keys(all)) {
		s, bound := all[other].bound()
		begun := !all[other].progress.Offset.IsZero()
		if other == c.whole && own.Parts > 0 && !exists && begun && bound && s.Parts == 0 && s.sameWhole(own) {
			return 1
		}
		suffix, ok := strings.CutPrefix(other, c.whole+"-")
		part, err := strconv.Atoi(suffix)
		if !ok || err != nil || part < 0 || part >= persistence.SliceCount || bound && !s.sameWhole(own) {
			continue
		}
		if begun && s.Parts > 0 && s.Parts != own.Parts && (own.Parts > 0 || !exists) {
			return s.Parts
		}
		count, highest, unrecorded = count+1, max(highest, part), unrecorded || begun && s.Parts == 0
	}
	// Earlier releases didn't record the number of parts. Each part stored a row when it started,
	// so count the rows instead.
	if own.Parts > 0 && unrecorded && (count != own.Parts || highest >= own.Parts) {
		return count
	}
	return 0
}
