package holds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/storage/retention"
)

const (
	// searchEvery is how long the result of an unsuccessful search is reused. Otherwise each waiting
	// deletion would ask all members.
	searchEvery = time.Second
	// searchTimeout limits the wait for the answers of the members.
	searchTimeout = 2 * time.Second
	// searchWorkers is how many members are asked at the same time.
	searchWorkers = 64
)

// remoteHold is the reader for a recorded hold that this node doesn't declare, or declares only while
// it runs an instance of the projection.
type remoteHold struct {
	directory *Directory
	store     recordStore
	key       retention.HoldKey
	remove    func() // removes the reader from the gate

	mu       sync.Mutex
	tag      string  // the tag in the record, as of the last read
	latest   *search // nil before the first search
	previous error   // err of the search before latest
	// unknownSince is the time since which the projection's nodes have denied the hold in every search;
	// zero if they haven't. Only searches use it, and they don't overlap.
	unknownSince time.Time
}

// search looks for a member that declares a hold. It runs in the background, because it may take
// longer than a deletion waits. The other fields are valid once done is open.
type search struct {
	done     actor.Latch
	at       time.Time       // when the search ended
	declarer membership.Node // member that declares the hold; zero if there is none
	// err is the reason why deletions must wait although there is no declarer. If it is nil too, the
	// hold has ended.
	err    error
	failed bool // the declarer has since failed to confirm an event; guarded by remoteHold.mu
}

func (h *remoteHold) setTag(tag string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tag = tag
}

func (h *remoteHold) currentTag() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.tag
}

// await returns nil once the projection has handled the events of id up to seq, or the hold has ended.
func (h *remoteHold) await(ctx context.Context, id string, seq uint64) error {
	sys, s := h.directory.sys, h.currentSearch()
	if err := sys.Wait(ctx, &s.done); err != nil {
		return h.lastCause(err)
	}
	if s.declarer == (membership.Node{}) {
		return s.err
	}
	found, err := h.directory.ask(ctx, s.declarer, query{Hold: h.key, ID: id, Seq: seq})
	if err == nil && found != held {
		err = fmt.Errorf("it no longer runs on %s", s.declarer.Addr)
	}
	if err != nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		s.failed = true
	}
	return err
}

// lastCause returns the reason to report while a search is slow: the result of the previous search,
// or else timeout.
func (h *remoteHold) lastCause(timeout error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return cmp.Or(h.previous, timeout)
}

// currentSearch returns the latest search, and starts a new one if that is outdated.
func (h *remoteHold) currentSearch() *search {
	h.mu.Lock()
	defer h.mu.Unlock()
	sys, s := h.directory.sys, h.latest
	if s != nil && (!s.done.IsOpen() || s.err == nil && !s.failed || sys.Clock().Now().Sub(s.at) < searchEvery) {
		return s
	}
	if s != nil {
		h.previous = s.err
	}
	s = &search{}
	h.latest = s
	sys.Executor().Go(func() {
		defer s.done.Open()
		s.declarer, s.err = h.search()
		s.at = sys.Clock().Now()
	})
	return s
}

// search returns a member that declares the hold. If there is none, it either ends the hold and
// returns nil, or returns the reason why the hold stays.
func (h *remoteHold) search() (declarer membership.Node, err error) {
	d := h.directory
	since := h.unknownSince
	h.unknownSince = time.Time{}
	members := d.members()
	answers := h.askAll(members)
	if i := slices.Index(answers, held); i >= 0 {
		return members[i].Node, nil
	}
	all, err := h.store.read(d.life)
	if err != nil {
		return declarer, err
	}
	i := indexOf(all, record{HoldKey: h.key})
	if i < 0 { // another node has ended the hold
		d.forget(h)
		return declarer, nil
	}
	if !slices.Contains(answers, waived) {
		if err := checkRemoved(all[i].roles, members, answers); err != nil {
			return declarer, err
		}
		now := d.sys.Clock().Now()
		h.unknownSince = cmp.Or(since, now)
		if now.Sub(h.unknownSince) < retention.Grace {
			return declarer, errEnding
		}
	}
	return declarer, h.end()
}

var errEnding = fmt.Errorf("no member declares it any more, so its hold ends within %v", retention.Grace)

// askAll asks the members whether they declare the hold, until one does.
func (h *remoteHold) askAll(members []membership.Member) []answer {
	d := h.directory
	ctx, cancel := await.Limit(d.life, d.sys, searchTimeout)
	defer cancel()
	answers := make([]answer, len(members))
	_ = await.Each(d.sys, len(members), searchWorkers, func(i int) error {
		answers[i], _ = d.ask(ctx, members[i].Node, query{Hold: h.key}) // an error leaves it unanswered
		if answers[i] == held {
			cancel()
		}
		return nil
	})
	return answers
}

// checkRemoved returns nil if there are members with the given roles, and all of them have denied the
// hold. Otherwise the projection may only be down.
func checkRemoved(roles []string, members []membership.Member, answers []answer) error {
	const remedy = "; if the projection was removed for good, the program has to declare it once more on any node, with MayMissDeleted"
	err := errors.New("this node isn't a member")
	if len(roles) > 0 {
		err = fmt.Errorf("no member declares it, or has the roles %q of its nodes: start such a node"+remedy, roles)
	}
	for i, m := range members {
		switch {
		case slices.ContainsFunc(roles, func(role string) bool { return !m.HasRole(role) }):
		case answers[i] == unanswered:
			return fmt.Errorf("%s doesn't answer whether it declares the projection, so it may be unreachable"+remedy, m.Addr)
		default:
			err = nil
		}
	}
	return err
}

// end removes the hold's record and its reader.
func (h *remoteHold) end() error {
	d := h.directory
	err := h.store.change(d.life, func(all []record) []record {
		return slices.DeleteFunc(all, func(r record) bool { return r.HoldKey == h.key && !r.mayMiss })
	})
	if err != nil {
		return err
	}
	d.sys.Log().Info().Str("projection", h.key.Name).Msg("no member needs this projection's hold any more, so deletions no longer wait for it")
	d.forget(h)
	return nil
}
