package receptionist

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/messaging/directory"
)

// legacyRefs is the format in which release 0.2 replicates registrations, with one key in the
// distributed data for each zone and each service or topic. It holds the actors of a service or,
// for a topic, one actor on each node with subscribers. This node always reads these keys. It
// copies (mirrors) its own registrations to them only while a node of release 0.2 is a member,
// because the keys can never be removed.
type legacyRefs = ddata.ORSet[actor.PID]

const (
	legacyPrefix = "at"
	// mirrorDelay is how long changes are batched before they are written in the format of release
	// 0.2. Each such write takes time in proportion to the size of the whole set.
	mirrorDelay = 5 * time.Millisecond
)

type mirrorDue struct{}

// legacy holds the state for exchanging registrations with nodes of release 0.2.
type legacy struct {
	keys map[string]legacyKey // last value read of each key in the format of release 0.2
	// ownZone counts this zone's registrations in the format of release 0.2, by node UID.
	ownZone map[uint64]int

	mirroring bool
	// mirrored is the set of services and topics for which this node has copied its registrations
	// into the format of release 0.2.
	mirrored map[string]bool
	// outdated is the set of services and topics whose copies in the format of release 0.2 must be
	// rewritten.
	outdated map[string]bool
	timerSet bool
}

// legacyKey holds the refs that were last read from one key in the format of release 0.2.
type legacyKey struct {
	all     []actor.PID
	applied []actor.PID // refs from nodes of release 0.2, as added to the directory
}

func newLegacy() legacy {
	return legacy{keys: map[string]legacyKey{}, ownZone: map[uint64]int{}, mirrored: map[string]bool{}, outdated: map[string]bool{}}
}

func legacyName(zone, text string) string {
	if zone != "" {
		zone = "." + zone
	}
	return legacyPrefix + zone + "/" + text
}

func parseLegacyName(name string) (zone, text string) {
	zone, text, _ = strings.Cut(strings.TrimPrefix(name, legacyPrefix), "/")
	return strings.TrimPrefix(zone, "."), text
}

func (r *replicator) readLegacy(ctx *actor.Context, name string) {
	value, err := read[legacyRefs](r.data, name)
	if err != nil {
		return
	}
	l := &r.legacy
	zone, text := parseLegacyName(name)
	key, before, now := directory.ParseText(text), l.keys[name], legacyKey{all: slices.Collect(value.All())}
	set := func(ref actor.PID, present bool) {
		at := ref.Location()
		remote := directory.Remote{Node: directory.Node{Addr: at.Addr, UID: at.UID}, Ref: ref}
		if key.IsSubscription() {
			remote.RelayKey = text
		}
		r.dir.SetRemote(key, remote, present)
	}
	stays := make(map[actor.PID]bool, len(now.all))
	for _, ref := range now.all {
		if at := ref.Location(); !ref.IsLocal() && r.peers[at.UID] == nil && at.Path != relayPath {
			now.applied, stays[ref] = append(now.applied, ref), true
			set(ref, true)
		}
	}
	for _, ref := range before.applied {
		if !stays[ref] {
			set(ref, false)
		}
	}
	l.keys[name] = now
	if len(now.all) == 0 {
		delete(l.keys, name)
	}
	if zone != r.zone {
		return
	}
	l.count(now.all, 1)
	l.count(before.all, -1)
	if l.mirrored[text] { // a legacy leader removes the entries of nodes that it doesn't know yet
		r.mirrorText(ctx, text)
	}
}

func (l *legacy) count(refs []actor.PID, by int) {
	for _, ref := range refs {
		uid := ref.Location().UID
		l.ownZone[uid] += by
		if l.ownZone[uid] == 0 {
			delete(l.ownZone, uid)
		}
	}
}

// rereadLegacy is called when the node uid turns out to use the current format. Its registrations
// in the format of release 0.2 are then mere copies, so the keys that hold them are read again to
// remove the duplicates from the directory.
func (r *replicator) rereadLegacy(ctx *actor.Context, uid uint64) {
	for name, key := range r.legacy.keys { //det:ok a set
		if slices.ContainsFunc(key.applied, func(ref actor.PID) bool { return ref.Location().UID == uid }) {
			r.readSoon(ctx, name)
		}
	}
}

// removeLegacy deletes the registrations of the former member uid from this zone's keys in the
// format of release 0.2.
func (r *replicator) removeLegacy(ctx *actor.Context, uid uint64) {
	if r.legacy.ownZone[uid] == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(r.legacy.keys)) {
		gone := slices.DeleteFunc(slices.Clone(r.legacy.keys[name].all), func(ref actor.PID) bool { return ref.Location().UID != uid })
		if zone, _ := parseLegacyName(name); zone == r.zone && len(gone) > 0 {
			r.logUnshared(ctx, name, update(r.data, name, func(s legacyRefs) legacyRefs { return s.Remove(gone...) }))
		}
	}
}

// setMirroring turns on or off the copying of this node's registrations to the format of release
// 0.2. Turning it off removes the copies.
func (r *replicator) setMirroring(ctx *actor.Context, on bool) {
	if r.legacy.mirroring != on {
		r.legacy.mirroring = on
		r.mirrorAll(ctx)
	}
}

func (r *replicator) mirrorAll(ctx *actor.Context) {
	for text := range r.legacy.mirrored { //det:ok a set
		r.mirrorText(ctx, text)
	}
	if r.legacy.mirroring {
		for _, text := range r.dir.OwnedKeys() {
			r.mirrorText(ctx, text)
		}
	}
}

func (r *replicator) mirrorSoon(ctx *actor.Context, key directory.Key) {
	if r.legacy.mirroring {
		r.mirrorText(ctx, key.Text())
	}
}

func (r *replicator) mirrorText(ctx *actor.Context, text string) {
	r.legacy.outdated[text] = true
	if !r.legacy.timerSet {
		r.legacy.timerSet = true
		ctx.After(mirrorDelay, mirrorDue{})
	}
}

// mirror rewrites this node's registrations in the outdated keys of the release 0.2 format, so that
// they match the directory.
func (r *replicator) mirror(ctx *actor.Context) {
	l := &r.legacy
	texts := slices.Sorted(maps.Keys(l.outdated))
	l.outdated, l.timerSet = map[string]bool{}, false
	for _, text := range texts {
		wanted := r.wantedMirrors(directory.ParseText(text))
		if len(wanted) == 0 && !l.mirrored[text] {
			continue
		}
		name := legacyName(r.zone, text)
		err := r.writeMirrors(name, wanted)
		r.logUnshared(ctx, name, err)
		l.mirrored[text] = true
		if len(wanted) == 0 || err != nil {
			delete(l.mirrored, text)
		}
	}
}

func (r *replicator) wantedMirrors(key directory.Key) []actor.PID {
	if !r.legacy.mirroring {
		return nil
	}
	refs, owned := r.dir.Owned(key)
	if owned && key.IsSubscription() {
		return []actor.PID{r.relay}
	}
	return slices.DeleteFunc(refs, func(ref actor.PID) bool { return ref.Location().UID != r.self.UID })
}

func (r *replicator) writeMirrors(name string, wanted []actor.PID) error {
	value, err := read[legacyRefs](r.data, name)
	if err != nil {
		return err
	}
	missing := make(map[actor.Location]bool, len(wanted))
	for _, ref := range wanted {
		missing[ref.Location()] = true
	}
	var surplus []actor.PID
	for ref := range value.All() {
		if at := ref.Location(); missing[at] {
			delete(missing, at)
		} else if at.UID == r.self.UID {
			surplus = append(surplus, ref)
		}
	}
	if len(missing)+len(surplus) == 0 {
		return nil
	}
	wanted = slices.DeleteFunc(wanted, func(ref actor.PID) bool { return !missing[ref.Location()] })
	return update(r.data, name, func(s legacyRefs) legacyRefs { return s.Remove(surplus...).Add(wanted...) })
}
