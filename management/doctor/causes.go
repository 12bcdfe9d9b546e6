package doctor

import (
	"slices"
	"strings"
	"time"
)

// cause is a rule whose fault makes other rules fire.
type cause struct {
	rule string
	// explains has the rules that can be consequences, each with an optional further condition.
	explains map[string]func(*facts) bool
}

// causes are in the order of their precedence.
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
	{"lease-store-down", map[string]func(*facts) bool{"singleton-missing": nil, "entities-wait": nil}},
	{"feed-broker-down", map[string]func(*facts) bool{"feed-behind": nil}},
}

const (
	// noticedWithin is how much later than its consequences a cause may be noticed. An older finding has another cause.
	noticedWithin = 30 * time.Second
	// maxRecovery is how long a consequence may outlast its cause, because of a backoff, before it is a finding of its own.
	maxRecovery = maxCrashGap
)

// attribution says that a finding is the consequence of a cause.
type attribution struct {
	cause string
	seen  time.Time // when the cause was last present
}

// attribute returns the causes of the findings that are consequences, by their rules. before is the previous result.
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

// fold removes the accepted findings, and moves each consequence into the finding of its cause.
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
