package doctor

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management/internal/health"
)

// Finding is a current condition of a node, or a setting that should be changed.
type Finding struct {
	// Rule is the name of the rule, such as "one-seed". It doesn't change between versions.
	Rule string `json:"rule"`
	// Critical findings keep the node or a part of its work from running, can cost the whole
	// cluster, or can let something run twice. All others are warnings.
	Critical bool `json:"critical"`
	// Problem says what is wrong, and Cure what to do.
	Problem string `json:"problem"`
	Cure    string `json:"cure"`
	// Setting says that the finding is about the configuration or the deployment, and not about
	// a current fault.
	Setting bool `json:"setting,omitempty"`
	// Since is when the node first noticed the finding, by its own clock.
	Since time.Time `json:"since,omitzero"`
}

// String returns problem and cure in one line.
func (f Finding) String() string { return f.Problem + ": " + f.Cure }

// Examine returns the findings of a node: critical ones first, and current faults before settings.
// A consequence of another finding is part of that finding.
// Rules named in accepted are left out. It doesn't block, and is safe to call from anywhere.
//
// It includes the latest results of the checks in management.Config, and runs them again in the
// background. From the first call on, the node samples its mailboxes and counters.
func Examine(cl *cluster.Cluster, accepted ...string) []Finding {
	health.Of(cl).RefreshLater()
	return monitorOf(cl).examine(accepted...)
}

// Rule describes a rule of the doctor.
type Rule struct {
	// Name, Critical and Setting are what the findings of the rule have as Rule, Critical and Setting.
	Name              string
	Critical, Setting bool
}

// Rules returns all rules.
func Rules() (rules []Rule) {
	for _, r := range all() {
		rules = append(rules, Rule{r.name, r.critical, r.isSetting()})
	}
	return rules
}

// Known reports whether there is a rule with this name.
func Known(name string) bool {
	return slices.ContainsFunc(all(), func(r rule) bool { return r.name == name })
}

// rule is a rule. Its check returns what is wrong, or "" if nothing is.
type rule struct {
	name     string
	critical bool
	fix      string
	check    func(*facts) string
}

// isSetting reports whether the rule is about the configuration or the deployment.
func (r rule) isSetting() bool {
	return !slices.ContainsFunc(slices.Concat(nodeRules, workRules, outboxRules), func(o rule) bool { return o.name == r.name })
}

func all() []rule {
	return slices.Concat(nodeRules, workRules, outboxRules, downingRules, memberRules, networkRules, storeRules, processRules)
}

func examine(f *facts) []Finding {
	var critical, warnings []Finding
	for _, r := range all() {
		problem := r.check(f)
		if problem == "" {
			continue
		}
		found := Finding{Rule: r.name, Critical: r.critical, Problem: problem, Cure: r.fix + skipAdvice(r.name, f) + storeAdvice(r.name, f), Setting: r.isSetting()}
		if r.critical {
			critical = append(critical, found)
		} else {
			warnings = append(warnings, found)
		}
	}
	return append(append([]Finding{}, critical...), warnings...)
}
