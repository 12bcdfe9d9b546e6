package admission

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// SponsorInput is an event for a [Sponsor]: a [PlainJoin], an [Inquiry], a [Witness] or a [PlainAck].
type SponsorInput interface{ sponsorInput() }

// PlainJoin carries the join request of a node of release 0.4, which doesn't probe the members
// itself.
type PlainJoin struct{ Join membership.Join }

func (PlainJoin) sponsorInput() {}
func (Inquiry) sponsorInput()   {}
func (Witness) sponsorInput()   {}
func (PlainAck) sponsorInput()  {}

// Decision tells the caller of [Sponsor.Step] to pass a join request to the membership protocol.
// The joining node may only be admitted if Passed is true.
type Decision struct {
	Join   membership.Join
	Passed bool
}

func (Decision) effect() {}

// Sponsor performs the admission check on behalf of a joining node of release 0.4, which can't
// probe the members itself. It asks every member to probe the node instead. Members of release 0.4
// don't understand that request, and are skipped. The zero Sponsor is ready for use.
type Sponsor struct {
	candidates []candidate
	inquiries  []inquiry // requests to probe a joining node, kept until that node answers
	warnedAt   time.Time
}

// candidate is a joining node of release 0.4 whose admission check this member is performing.
type candidate struct {
	join  membership.Join
	since time.Time
	until time.Time
	// settled records when each member confirmed that it reaches the joining node, or turned out to
	// run release 0.4 and so to be exempt.
	settled map[membership.Node]time.Time
}

type inquiry struct {
	Inquiry
	until time.Time
}

// Step handles one input and returns the effects to carry out.
func (s *Sponsor) Step(now time.Time, v membership.View, in SponsorInput) (out []Effect) {
	s.candidates = slices.DeleteFunc(s.candidates, func(c candidate) bool { return now.After(c.until) })
	s.inquiries = slices.DeleteFunc(s.inquiries, func(i inquiry) bool { return now.After(i.until) })
	switch in := in.(type) {
	case PlainJoin:
		out = s.requested(now, v, in.Join)
	case Inquiry:
		out = s.inquired(now, in)
	case Witness:
		if c := s.candidate(in.Subject); c != nil {
			c.settle(now, v, in.From)
		}
	case PlainAck:
		out = s.answered(now, v, in.From)
	}
	s.candidates = slices.DeleteFunc(s.candidates, func(c candidate) bool {
		passed := len(c.missing(now, v)) == 0
		if passed {
			out = append(out, Decision{c.join, true})
		}
		return passed
	})
	return out
}

func (s *Sponsor) requested(now time.Time, v membership.View, join membership.Join) []Effect {
	if isKnown(v, join.From) {
		return []Effect{Decision{join, true}}
	}
	if s.candidate(join.From) == nil && len(s.candidates) < maxApplicants {
		s.candidates = append(s.candidates, candidate{join: join, since: now, settled: map[membership.Node]time.Time{}})
	}
	out := []Effect{Decision{join, false}}
	c := s.candidate(join.From)
	if c == nil {
		return out
	}
	c.until = now.Add(applicantFor)
	var silent []string
	for _, n := range c.missing(now, v) {
		out = append(out, Probe{n}, Send{n, Inquiry{v.Self, join.From}})
		silent = append(silent, n.Addr)
	}
	if len(silent) > 0 && now.Sub(c.since) >= warnAfter && now.Sub(s.warnedAt) >= warnEvery {
		s.warnedAt = now
		out = append(out, Warning{fmt.Sprintf("%v can't join yet: it hasn't exchanged heartbeats with %s; %s",
			join.From, strings.Join(abridged(silent), ", "), fix)})
	}
	return out
}

func (s *Sponsor) inquired(now time.Time, m Inquiry) []Effect {
	s.inquiries = slices.DeleteFunc(s.inquiries, func(i inquiry) bool { return i.Inquiry == m })
	if len(s.inquiries) >= maxApplicants {
		return nil
	}
	s.inquiries = append(s.inquiries, inquiry{m, now.Add(validFor)})
	return []Effect{Probe{m.Subject}}
}

// answered handles a reply to this node's probe. The sender, from, runs release 0.4.
//
//   - If the sender is a joining node, other members may have asked whether this node can reach it.
//     Each of them is sent a [Witness] as confirmation.
//   - If the sender is a member, the admission checks in progress stop waiting for it to confirm
//     that it can reach the joining nodes.
func (s *Sponsor) answered(now time.Time, v membership.View, from membership.Node) (out []Effect) {
	s.inquiries = slices.DeleteFunc(s.inquiries, func(i inquiry) bool {
		if i.Subject == from {
			out = append(out, Send{i.From, Witness{v.Self, from}})
		}
		return i.Subject == from
	})
	for _, c := range s.candidates {
		c.settle(now, v, from)
	}
	return out
}

func (s *Sponsor) candidate(n membership.Node) *candidate {
	if i := slices.IndexFunc(s.candidates, func(c candidate) bool { return c.join.From == n }); i >= 0 {
		return &s.candidates[i]
	}
	return nil
}

func (c candidate) settle(now time.Time, v membership.View, n membership.Node) {
	if _, member := v.Member(n); member {
		c.settled[n] = now
	}
}

// missing returns the required members that haven't recently confirmed that they can reach the
// joining node c.
func (c candidate) missing(now time.Time, v membership.View) []membership.Node {
	return slices.DeleteFunc(required(v, c.join.From), func(n membership.Node) bool { return now.Before(c.settled[n].Add(validFor)) })
}
