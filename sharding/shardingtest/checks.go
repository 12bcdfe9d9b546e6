package shardingtest

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/sharding"
)

func (t *trial[S]) unknownID() {
	t.wantStored("nobody", none, "")
	t.wantStored("nobody", none, "") // the first load must not have created anything
}

func (t *trial[S]) unchangedStates() {
	version := ""
	// Going back to earlier states reveals a save that merges its state with the stored one.
	for _, n := range []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 3, 2, 1} {
		version = t.mustSave("ada", n, version)
		t.wantStored("ada", n, version)
	}
}

// If an emptied state were loaded as nil, its entity would start with the defaults of its factory again.
func (t *trial[S]) zeroState() {
	first := t.mustSave("ada", 1, "")
	if next, err := t.save("ada", zero, first); err == nil {
		t.wantStored("ada", zero, next)
	} else { // a table's constraints may exclude such a state
		t.Logf("the store refuses a state with only zero values: %v", err)
		t.wantStored("ada", 1, first)
	}
}

func (t *trial[S]) conflicts() {
	first := t.mustSave("ada", 1, "")
	t.wantConflict("ada", 2, "")
	t.wantStored("ada", 1, first)

	second := t.mustSave("ada", 2, first)
	for _, stale := range []string{"", first} {
		t.wantConflict("ada", 3, stale)
		t.wantConflict("ada", none, stale)
		t.wantStored("ada", 2, second)
	}
	t.mustSave("ada", 3, second)
}

// A host has such a version if somebody has removed the id from the store meanwhile.
func (t *trial[S]) versionOfUnknownID() {
	// The version comes from another id, so that it has the format that the store expects.
	version := t.mustSave("ada", 1, "")
	t.wantConflict("bert", 2, version)
	t.wantConflict("bert", none, version)
	t.wantStored("bert", none, "")
}

func (t *trial[S]) deletion() {
	first := t.mustSave("ada", 1, "")
	deleted := t.mustSave("ada", none, first)
	t.wantStored("ada", none, deleted)
	for _, stale := range []string{"", first} { // a save that arrives late must not bring the state back
		t.wantConflict("ada", 1, stale)
	}
	t.wantStored("ada", none, deleted)
	t.wantStored("ada", 2, t.mustSave("ada", 2, deleted))

	// An entity may be deleted while its first save is in doubt. The deletion must then block that save.
	deleted = t.mustSave("bert", none, "")
	t.wantConflict("bert", 3, "")
	t.wantStored("bert", none, deleted)
}

func (t *trial[S]) returningState() { t.wantNewVersions(1, 2, 1, 2, 1, 1, 1) }

func (t *trial[S]) versionsAfterDeletion() { t.wantNewVersions(1, none, 1, 2, none, none, 2, none, 1) }

// wantNewVersions saves the states with these numbers in order. Each save must get a new version, and
// the store must refuse the earlier ones.
func (t *trial[S]) wantNewVersions(states ...int) {
	versions := []string{""}
	for i, n := range states {
		next := t.mustSave("ada", n, versions[i])
		if at := slices.Index(versions, next); at >= 0 {
			t.Fatalf("saves %d and %d have both returned version %q, so a late save could replace a newer state: "+
				"use a counter that survives deletions, or a random value", at, i+1, next)
		}
		for _, stale := range versions {
			t.wantConflict("ada", 3, stale)
		}
		t.wantStored("ada", n, next)
		versions = append(versions, next)
	}
}

// idMax is the length in bytes of the longest id that sharding accepts.
const idMax = 170

// independentIDs uses ids that a store may refuse, or take for the same one: because it ignores case,
// spaces or accents, compares numbers, shortens long texts, or puts them into a statement, a path or a
// URL without escaping them.
func (t *trial[S]) independentIDs() {
	long := strings.Repeat("a", idMax-1)
	ids := []string{
		"a", "A", "a ", " a", "a\n", "á", "a\u0301", "ß", "ss", "😀", "😁", "1", "01", "1.0", "null",
		"a%", "a_", "a*", "O'Brien", `"a"`, "a@example.com", "a b", "a+b", "a%20b", "a?b=c", "a#b", "a&b", "a:b",
		"a/", "/a", "a/b", "a//b", "a%2Fb", `a\b`, "./a", "b/../a", ".", "..",
		long, long + "a", long + "b", strings.Repeat("я", idMax/2),
	}
	versions := make([]string, len(ids))
	for i, id := range ids {
		t.wantStored(id, none, "")
		versions[i] = t.mustSave(id, i+1, "")
	}
	for i, id := range ids { // no deletion may have touched the ids that follow it
		t.wantStored(id, i+1, versions[i])
		t.mustSave(id, none, versions[i])
	}
}

// An id can have any bytes, for example if it comes from a URL, but many databases store only text. Load
// is the place to refuse such an id. If only Save did, the entity would start, and with Backups it would
// answer, although its state could never be stored.
func (t *trial[S]) binaryIDs() {
	// Replacing, dropping or cutting off the unusual bytes leads to these ids.
	plain := []string{"a", "ab", "a\uFFFD", "a?"}
	for i, id := range plain {
		t.mustSave(id, i+1, "")
	}
	for i, id := range []string{"a\x00", "a\x00b", "a\xfe", "a\xff"} {
		if _, _, err := t.store.Load(t.Context(), id); err != nil {
			t.Logf("the store refuses the id %q: %v", id, err)
			continue
		}
		n := len(plain) + i + 1
		t.wantStored(id, none, "")
		t.wantStored(id, n, t.mustSave(id, n, ""))
	}
}

// A cancelled context is the only failure that the kit can cause in every store. A store may ignore it,
// but must not mistake it for a missing state, a conflict or a success.
func (t *trial[S]) endedContext() {
	version := t.mustSave("ada", 1, "")
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if state, found, err := t.store.Load(ended, "ada"); err == nil && (found != version || t.compare(state, 1) != nil) {
		t.Fatalf("a load with a cancelled context has returned neither the stored state nor an error")
	}
	switch next, err := t.store.Save(ended, "ada", t.value(2), version); {
	case err == nil:
		t.wantStored("ada", 2, next)
	case errors.Is(err, sharding.ErrConflict):
		t.Fatalf("a save with a cancelled context has returned sharding.ErrConflict, although it names the stored version")
	}
}
