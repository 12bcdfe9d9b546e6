package saga

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// All returns a step that runs 1 to 32 branches in parallel:
//
//	saga.All("enrich",
//		saga.Branch("classify", classify, func(t *Ticket, topic string) { t.Topic = topic }),
//		saga.Branch("translate", translate, func(t *Ticket, text string) { t.English = text }),
//	)
//
// The saga stores each branch's result as it arrives, and that branch never runs again. When all
// results are there, it applies them to the state in the order of the list.
//
// The branches share the step's other fields, which you may set on the result. An attempt runs all
// branches that have no result, under one Timeout and one permit of the Limit. If a branch fails,
// the attempt fails once the others have returned. A [Permanent] error also cancels their contexts.
//
// If the step fails after it has begun, its compensation runs when all branches have returned. It
// receives the state with the stored results applied, and their names in [Call].Succeeded. Any other
// branch may have had an effect too; see [Call.BranchKey]. A saga that moves to another node waits
// at most a second for its cancelled branches, and can't wait for those of a frozen process. If
// the step is the last one and has no compensation, even a Permanent error therefore parks the saga.
//
// A new release may add a branch. A release that lacks a branch parks the sagas that must apply its
// stored result, or must compensate a step in which it has begun; see [BranchOf].Inactive. Of the
// branches that ran before Troupe 0.11, a compensation requires only those whose results Troupe 0.9
// or 0.10 has stored. To replace an ordinary step with All, give the new step another name.
func All[S any](name string, branches ...BranchOf[S]) Step[S] {
	s := Step[S]{Name: name, waiting: waiting{kind: kindParallel}}
	for _, b := range branches {
		b.branch.inactive = b.Inactive
		s.branches = append(s.branches, b.branch)
	}
	s.waiting.invalid = checkBranches(s.branches)
	return s
}

// BranchOf is one parallel call in a saga with the state S. Create it with [Branch].
type BranchOf[S any] struct {
	// Inactive keeps the branch from running, also in sagas that have begun. A result that is already
	// stored is still applied, and the step's compensation must still undo it. If all branches are
	// inactive, the step succeeds without a call. Set the field before you pass the branch to [All].
	//
	// To add a branch safely, first deploy it as Inactive, together with its part of the compensation.
	// A rollback from the release that activates it then parks no saga. To remove a branch, keep it
	// Inactive until the sagas that may have run it have ended.
	Inactive bool

	branch branch
}

// Branch returns a call for [All]. The name is part of the branch's idempotency key: 1 to 64
// letters, digits, - and _. It must not change while a saga needs the step.
//
// do is called like [Step].Do, with its own copy of the state from before the step. Its result is
// stored as JSON of at most 256 KiB. apply copies the result into the state. It must have no other
// effects, because it may be called again; it may be nil.
func Branch[S, T any](name string, do func(ctx context.Context, call Call, state S) (T, error), apply func(state *S, result T)) BranchOf[S] {
	b := branch{name: name, result: reflect.TypeFor[T]()}
	if do != nil {
		b.do = func(ctx context.Context, call Call, state any) (any, error) {
			result, err := do(ctx, call, *state.(*S))
			return &result, err
		}
	}
	if apply != nil {
		b.apply = func(state, result any) { apply(state.(*S), *result.(*T)) }
	}
	return BranchOf[S]{branch: b}
}

// branch is the non-generic form of [BranchOf]. Its functions use pointers to the state and to the
// result.
type branch struct {
	name     string
	inactive bool
	result   reflect.Type
	do       func(ctx context.Context, call Call, state any) (any, error)
	apply    func(state, result any)
}

// branchesMax keeps the results of all branches within the size of one write.
const branchesMax = 32

func checkBranches(branches []branch) error {
	if len(branches) == 0 || len(branches) > branchesMax {
		return fmt.Errorf("it has %d branches; want 1 to %d", len(branches), branchesMax)
	}
	for i, b := range branches {
		var err error
		switch {
		case !validName(b.name, maxStepName):
			err = fmt.Errorf("want a name of 1 to %d letters, digits, - and _", maxStepName)
		case slices.ContainsFunc(branches[:i], func(earlier branch) bool { return earlier.name == b.name }):
			err = errors.New("an earlier branch has the same name; give each a name of its own")
		case b.do == nil:
			err = errors.New("its function is nil")
		default:
			err = checkJSON(b.result)
		}
		if err != nil {
			return fmt.Errorf("branch %d (%.100q): %w", i+1, b.name, err)
		}
	}
	return nil
}

// BranchNames is a set of names of branches, sorted and separated by commas. It is a string so that
// a [Call] stays comparable.
type BranchNames string

// Has reports whether the set contains the named branch.
func (n BranchNames) Has(branch string) bool {
	return n != "" && slices.Contains(strings.Split(string(n), ","), branch)
}

// BranchKey returns the idempotency key of the named branch of the current step, which is ActionKey
// followed by a dot and the name. A compensation uses it to find what to undo.
func (c Call) BranchKey(branch string) string { return c.ActionKey + "." + branch }

// branchRecord is the part of an [event] that holds the result of a branch.
type branchRecord struct {
	Name string `msgpack:"name"`
	// Result is the result as JSON. It can't be stored in event.JSON, which holds the saga's state.
	Result []byte `msgpack:"result"`
	// Required indicates that only a release of the application that has this branch may compensate
	// the step. The results that Troupe 0.8 has stored lack it. They stay exempt, because a program may
	// already have removed their branch, and kept that branch's part of the compensation.
	Required bool `msgpack:"required,omitempty"`
}

// withoutValue returns r without its Result.
func (r branchRecord) withoutValue() branchRecord {
	r.Result = nil
	return r
}

// branchResult is an entry in the immutable list of a saga's successful branches, newest first. Its
// Result becomes nil once the step is done, because the state then contains it.
type branchResult struct {
	branchRecord
	visit    string // the label of the step's visit
	previous *branchResult
}

// begunBranches is an entry in the immutable list of the branches that a saga has begun, newest first.
type begunBranches struct {
	names    []string
	visit    string // the label of the step's visit
	previous *begunBranches
}

// withBranches returns p with the lists of branches changed according to e, an event of the current
// step.
func (p progress) withBranches(e event) progress {
	switch {
	case e.Kind == eventBranchesBegun:
		p.begun = &begunBranches{e.Begun, p.label(), p.begun}
	case e.Kind == eventBranchDone && e.Branch != nil:
		p.results = &branchResult{*e.Branch, p.label(), p.results}
	case (e.Kind == eventDone || e.Kind == pathDone) && !e.Mirror:
		p.results = p.results.applied(p.label())
	}
	return p
}

// applied returns the list r without the values of the given visit, which are its newest entries.
func (r *branchResult) applied(visit string) *branchResult {
	if r == nil || r.visit != visit {
		return r
	}
	return &branchResult{r.withoutValue(), visit, r.previous.applied(visit)}
}

// branchResults returns the stored results of the current step's branches.
func (p progress) branchResults() (results []branchRecord) {
	visit := p.label()
	for r := p.results; r != nil; r = r.previous {
		if r.visit == visit {
			results = append(results, r.branchRecord)
		} else if results != nil || !p.reversed { // only a compensation returns to an earlier visit
			break
		}
	}
	return results
}

// branchesBegun returns the names of the current step's branches that may have run.
func (p progress) branchesBegun() (names []string) {
	visit := p.label()
	for b := p.begun; b != nil; b = b.previous {
		if b.visit == visit {
			names = append(names, b.names...)
		} else if names != nil || !p.reversed { // only a compensation returns to an earlier visit
			break
		}
	}
	return names
}

func (p progress) succeededBranches() BranchNames {
	var names []string
	for _, r := range p.branchResults() {
		names = append(names, r.Name)
	}
	slices.Sort(names)
	return BranchNames(strings.Join(names, ","))
}

func indexOfResult(results []branchRecord, branch string) int {
	return slices.IndexFunc(results, func(r branchRecord) bool { return r.Name == branch })
}
