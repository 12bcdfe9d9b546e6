package doctor

import (
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/storage/storehealth"
)

// storeRules report the problems that stores have detected in their databases' settings; see
// persistence.Diagnoser.
var storeRules = []rule{storeRule(storehealth.RuleLosesData, true), storeRule(storehealth.RuleSettings, false)}

func storeRule(name string, critical bool) rule {
	return rule{name, critical, "correct the database's settings", func(f *facts) string {
		return f.diagnosed(name, func(d storehealth.Finding) string { return d.Problem })
	}}
}

// storeAdvice returns the stores' own advice for the given rule, formatted as a suffix for the
// finding's Cure, or "" if there is none.
func storeAdvice(rule string, f *facts) string {
	if advice := f.diagnosed(rule, func(d storehealth.Finding) string { return d.Advice }); advice != "" {
		return ": " + advice
	}
	return ""
}

// diagnosed applies textOf to each store diagnosis for rule, and joins the distinct, non-empty
// results with semicolons.
func (f *facts) diagnosed(rule string, textOf func(storehealth.Finding) string) string {
	var texts []string
	for _, d := range f.diagnoses {
		if text := textOf(d); d.Rule == rule && text != "" && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, "; ")
}
