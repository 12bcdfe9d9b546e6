package doctor

import (
	"slices"

	"github.com/troupe-go/troupe/cluster"
)

// Finding is something about a node that should be changed.
type Finding struct {
	// Rule is the name of the rule, such as "one-seed". It doesn't change between versions.
	Rule string `json:"rule"`
	// Critical findings can cost the whole cluster, or let something run twice.
	Critical bool `json:"critical"`
	// Problem says what is wrong, and Cure what to do.
	Problem string `json:"problem"`
	Cure    string `json:"cure"`
}

// String returns problem and cure in one line.
func (f Finding) String() string { return f.Problem + ": " + f.Cure }

// Examine returns what should be changed about the node, critical findings first. Rules
// named in accepted are left out. It doesn't block, and is safe to call from anywhere.
func Examine(cl *cluster.Cluster, accepted ...string) []Finding {
	return slices.DeleteFunc(examine(factsOf(cl)), func(f Finding) bool { return slices.Contains(accepted, f.Rule) })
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

// all returns the rules in the order in which docs/operate/doctor.md explains them.
func all() []rule {
	return slices.Concat(downingRules, memberRules, networkRules, processRules, workRules)
}

func examine(f *facts) []Finding {
	findings := []Finding{}
	for _, r := range all() {
		if problem := r.check(f); problem != "" {
			findings = append(findings, Finding{r.name, r.critical, problem, r.fix})
		}
	}
	slices.SortStableFunc(findings, func(a, b Finding) int {
		if a.Critical == b.Critical {
			return 0
		} else if a.Critical {
			return -1
		}
		return 1
	})
	return findings
}
