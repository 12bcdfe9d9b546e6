package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"
)

// entityIDMax is the length, in bytes, of the longest entity id that sharding accepts.
const entityIDMax = 170

// findID determines which wildcard is the entity's id, unless the option ID computes it.
func (rt *route) findID() (err error) {
	if !rt.target.needsID() || rt.id != nil {
		return nil
	}
	candidates := rt.pattern.wildcards
	if len(candidates) > 1 {
		candidates = slices.DeleteFunc(slices.Clone(candidates), func(name string) bool { return rt.input.parameter(inPath, name) != nil })
	}
	if len(candidates) != 1 {
		return errors.New("exactly one wildcard must be the entity's id: compute the id with the option ID, for example from a tenant " +
			"and a name; or, if the first wildcard alone identifies the entity, bind only the others to a command's fields with the tag path")
	}
	rt.idWildcard = candidates[0]
	// In a path, an earlier wildcard usually limits the scope of a later one, as a tenant does.
	if first := rt.pattern.wildcards[0]; first != rt.idWildcard {
		return fmt.Errorf("only {%s} would be the entity's id, so all values of {%s} would share one entity: add the option ID, "+
			"and return a combination of both wildcards, or r.PathValue(%[1]q) if they are meant to share it", rt.idWildcard, first)
	}
	if p := rt.input.parameter(inPath, rt.idWildcard); p != nil {
		p.spelling, err = newSpelling(p)
	}
	return err
}

// shareSpellings gives each route whose id fills no field the spellings that the other routes of its
// entity type require. Otherwise, a read of /seats/07 would find seat 7 free although it is taken.
// The document doesn't show this, because Describe can't tell which routes have the same entities.
func shareSpellings(routes []*route) {
	byType := map[string][]*spelling{}
	for _, rt := range routes {
		if p := rt.input.parameter(inPath, rt.idWildcard); p != nil && p.spelling != nil {
			if name := rt.target.name(); !slices.ContainsFunc(byType[name], p.spelling.equals) {
				byType[name] = append(byType[name], p.spelling)
			}
		}
	}
	for _, rt := range routes {
		if rt.idWildcard != "" && rt.input.parameter(inPath, rt.idWildcard) == nil {
			rt.sharedSpellings = byType[rt.target.name()]
		}
	}
}

// entityID returns the id of the entity that r addresses, or "" if the target isn't an entity.
func (rt *route) entityID(r *http.Request) (id string, err error) {
	switch {
	case !rt.target.needsID():
		return "", nil
	case rt.id == nil:
		id = r.PathValue(rt.idWildcard)
	default:
		if id, err = rt.id(r); err != nil {
			return "", err
		}
	}
	if id == "" || !isText(id, entityIDMax) {
		return "", refuse(http.StatusBadRequest, "the id is invalid: want 1 to %d bytes of UTF-8 without zero bytes", entityIDMax)
	}
	if rt.target.entities != nil && rt.target.entities.ShardOf(id) < 0 {
		return "", refuse(http.StatusBadRequest, "the id is invalid: it doesn't have the form that this service uses")
	}
	for _, s := range rt.sharedSpellings {
		if err := s.check(id); err != nil {
			return "", err
		}
	}
	return id, nil
}

// isText reports whether s has at most limit bytes, and is text that every database can store.
func isText(s string, limit int) bool {
	return len(s) <= limit && utf8.ValidString(s) && !strings.Contains(s, "\x00")
}
