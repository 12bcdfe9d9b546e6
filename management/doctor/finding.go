package doctor

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management/internal/health"
)

// Finding is a problem that the doctor has detected on a node: a current fault, or a setting that
// should be changed.
type Finding struct {
	// Rule is the name of the rule, such as "one-seed". It doesn't change between versions.
	Rule string `json:"rule"`
	// Critical is set if the problem stops the node or part of its work, could bring down the whole
	// cluster, or could let a singleton or shard run on two nodes. All other findings are warnings.
	Critical bool `json:"critical"`
	// Problem describes what is wrong, and Cure describes how to fix it.
	Problem string `json:"problem"`
	Cure    string `json:"cure"`
	// Setting is true if the finding concerns the configuration or the deployment, and false if it
	// reports a current fault.
	Setting bool `json:"setting,omitempty"`
	// Since is when the node first noticed the finding, by its own clock.
	Since time.Time `json:"since,omitzero"`
}

// String returns problem and cure in one line.
func (f Finding) String() string { return f.Problem + ": " + f.Cure }

// Examine returns the findings of the local node, except for the rules named in accepted. Critical
// findings come first, and within each severity, current faults precede findings about settings. A
// problem that results from another finding is included in that finding's text. Examine doesn't
// block, and is safe to call from any goroutine or actor.
//
// Examine uses the latest results of the health checks in management.Config, and reruns those
// checks in the background. The first call also starts the periodic sampling of the node's
// mailboxes and counters.
func Examine(cl *cluster.Cluster, accepted ...string) []Finding {
	health.Of(cl).RefreshLater()
	return monitorOf(cl).examine(accepted...)
}

// Rule describes one of the checks that the doctor performs.
type Rule struct {
	// Name identifies the rule, and appears in its findings as [Finding.Rule].
	Name string
	// Critical and Setting are the values of [Finding.Critical] and [Finding.Setting] in every
	// finding of this rule.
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

// rule defines one of the doctor's checks. Its check function returns a description of the problem,
// or "" if there is none, and fix is the advice for the operator.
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
