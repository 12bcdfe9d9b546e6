package doctor

import (
	"slices"
	"strings"
	"time"
)

// cause describes a rule whose fault can also trigger other rules, as a journal outage also stops
// projections.
type cause struct {
	rule string
	// explains is keyed by the rules whose findings can result from this cause. A non-nil value is
	// an extra condition that must hold for the finding to count as a consequence.
	explains map[string]func(*facts) bool
}

// causes lists the known root causes. If several could explain a finding, the first one applies.
var causes = []cause{
	{"journal-down", map[string]func(*facts) bool{
		"not-ready":           (*facts).onlyJournalFails,
		"lease-store-down":    func(f *facts) bool { return f.work.leasesInDatabase },
		"crash-loop":          func(f *facts) bool { return f.work.crashesByStore },
		"projection-stuck":    func(f *facts) bool { return !slices.ContainsFunc(f.work.projections, failsAtEvent) },
		"singleton-missing":   func(f *facts) bool { return f.work.leasesInDatabase },
		"reminder-store-down": nil, "data-store-down": nil, "projection-behind": nil, "sagas-failing": nil, "entities-wait": nil,
		"mailboxes-growing": nil, "delivery-stalled": nil, "feed-behind": nil, "deletions-waiting": nil,
		"outbox-failing": nil, "outbox-stuck": nil, "outbox-behind": nil, "reminders-failing": nil,
	}},
	{"saves-failing", map[string]func(*facts) bool{"saves-behind": nil, "entities-wait": nil}},
	{"lease-store-down", map[string]func(*facts) bool{"singleton-missing": nil, "entities-wait": nil}},
	{"feed-broker-down", map[string]func(*facts) bool{"feed-behind": nil}},
}

const (
	// noticedWithin is the longest time by which a finding may precede the detection of a root
	// cause and still count as its consequence. A finding that started earlier is assumed to be
	// unrelated.
	noticedWithin = 30 * time.Second
	// maxRecovery is how long a consequence stays suppressed after its root cause has cleared,
	// because the affected component may still be in a backoff. After that, it is reported as a
	// separate finding.
	maxRecovery = maxCrashGap
)

// attribution records the root cause that a finding is attributed to.
type attribution struct {
	cause string
	seen  time.Time // when the root cause was last observed
}

// attribute determines which findings are consequences of another fault, and returns a map from
// their rule names to their root causes. before is the result of the previous call; it lets an
// attribution outlast its cause by up to maxRecovery.
func attribute(findings []Finding, f *facts, before map[string]attribution) map[string]attribution {
	all := map[string]attribution{}
	for _, found := range findings {
		for _, c := range causes {
			condition, possible := c.explains[found.Rule]
			_, secondary := all[c.rule]
			if _, done := all[found.Rule]; done || secondary || !possible || condition != nil && !condition(f) {
				continue
			}
			at := slices.IndexFunc(findings, func(other Finding) bool { return other.Rule == c.rule })
			if at >= 0 && (found.Rule == "not-ready" || findings[at].Since.Sub(found.Since) <= noticedWithin) {
				all[found.Rule] = attribution{c.rule, f.now}
			} else if last := before[found.Rule]; last.cause == c.rule && f.now.Sub(last.seen) < maxRecovery {
				all[found.Rule] = last
			}
		}
	}
	return all
}

// fold removes the findings whose rules are listed in accepted. It also removes each finding listed
// in consequences, and appends its text to the finding of its root cause. A consequence of an
// accepted rule remains a separate finding.
func fold(findings []Finding, consequences map[string]attribution, accepted []string) []Finding {
	findings = slices.DeleteFunc(findings, func(f Finding) bool { return slices.Contains(accepted, f.Rule) })
	folded, texts := []Finding{}, map[string][]string{}
	for _, f := range findings {
		if a, ok := consequences[f.Rule]; ok && !slices.Contains(accepted, a.cause) {
			if f.Rule == "not-ready" {
				f.Problem = "the node is not ready" // its reason repeats the cause
			}
			texts[a.cause] = append(texts[a.cause], f.Problem)
		} else {
			folded = append(folded, f)
		}
	}
	for i, f := range folded {
		if all := texts[f.Rule]; all != nil {
			folded[i].Problem += ". As a result: " + strings.Join(all, "; ")
		}
	}
	return folded
}
