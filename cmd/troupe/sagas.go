package main

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

const sagasPath = "/api/v1/sagas"

// sagaPath returns the management API's path for the saga with type args[0] and id args[1].
func sagaPath(args []string) (string, error) {
	if args[1] == "" {
		return "", usage("the ID is empty; troupe saga list %s shows the ids", quoted(args[0]))
	}
	return sagasPath + "/" + url.PathEscape(args[0]+"/"+args[1]), nil
}

func sagaTypes(c *call, _ []string) error {
	return show(c, sagasPath, func(all adminapi.SagaTypes, t *table) {
		t.add("TYPE", "PARKED", "IN MEMORY", "STARTED", "COMPLETED", "COMPENSATED", "FAILED ATTEMPTS", "")
		for _, s := range all.Types {
			note := s.Trouble
			if note == "" && s.Overdue > 0 {
				note = fmt.Sprintf("%d steps ignore their timeout; see the log", s.Overdue)
			}
			t.add(s.Name, s.Parked, s.InMemory, s.Started, s.Completed, s.Compensated, s.FailedAttempts, note)
			t.name(s.Name)
		}
		t.addLimits(all.Limits)
		t.addUnasked(all.Unasked)
	})
}

func (t *table) addLimits(all []adminapi.SagaLimit) {
	if len(all) == 0 {
		return
	}
	t.add()
	t.add("LIMIT", "IN USE", "WAITING", "LONGEST WAIT", "BOUNDS")
	for _, l := range all {
		if l.Trouble != "" {
			t.add(l.Name, "?", "?", "?", l.Trouble)
			continue
		}
		t.add(l.Name, l.InUse, l.Waiting, ageText(l.LongestWaitSeconds), boundsOf(l))
	}
}

func boundsOf(l adminapi.SagaLimit) string {
	var bounds []string
	if l.Total > 0 {
		bounds = append(bounds, fmt.Sprint(l.Total, " at once"))
	}
	if l.PerKey > 0 {
		bounds = append(bounds, fmt.Sprint(l.PerKey, " per key"))
	}
	if l.Starts > 0 {
		bounds = append(bounds, fmt.Sprint(l.Starts, " per ", seconds(l.PeriodSeconds), " (", l.RecentStarts, " used)"))
	}
	return strings.Join(bounds, ", ")
}

func sagaList(c *call, args []string) error {
	return show(c, sagasPath+"/"+url.PathEscape(args[0])+c.page("status", append(args, "")[1]), func(all adminapi.Sagas, t *table) {
		t.addSagas(all.Sagas...)
		t.addNext(all.Next)
	})
}

func (t *table) addSagas(all ...adminapi.Saga) {
	t.add("ID", "STATUS", "STEP", "UPDATED", "")
	for _, s := range all {
		note, _, _ := strings.Cut(cmp.Or(s.Error, s.Cause), "\n")
		if s.Limit != "" { // the error of an earlier attempt, or the cause of a compensation, may follow
			note = strings.TrimSuffix("waits for the limit "+s.Limit+"; "+note, "; ")
		}
		if note == "" && !s.Wake.IsZero() {
			note = "until " + optionalTime(s.Wake)
		}
		t.add(s.ID, s.Status, s.Step, optionalTime(s.Updated), note)
		t.name(s.ID)
	}
}

func optionalTime(at time.Time) string {
	if at.IsZero() {
		return ""
	}
	return timeText(&at)
}

func sagaShow(c *call, args []string) error {
	path, err := sagaPath(args)
	if err != nil {
		return err
	}
	return show(c, path, func(s adminapi.SagaDetails, t *table) {
		for _, field := range [][2]string{
			{"status", s.Status}, {"step", s.Step}, {"steps", strings.Join(s.Steps, ", ")}, {"path", strings.Join(s.Path, ", ")},
			{"limit", s.Limit}, {"error", s.Error}, {"cause", s.Cause},
			{"wakes", optionalTime(s.Wake)}, {"deadline", optionalTime(s.Deadline)},
			{"state", cmp.Or(string(s.State), "not shown, because the node's management server has no journal to read: ask a node that has a store")},
		} {
			if field[1] != "" {
				t.add(field[0], field[1])
			}
		}
		t.name(s.ID)
		t.add("")
		t.add("TIME", "EVENT", "STEP", "")
		for _, e := range s.History {
			t.add(optionalTime(e.Time), e.Kind, e.Step, e.Error)
		}
	})
}

func sagaRetry(c *call, args []string) error {
	return c.changeSaga(args, url.Values{"operation": {"Retry"}})
}

func sagaSkip(c *call, args []string) error {
	if !c.yes {
		return usage("%s %s would continue as if step %s, or its compensation, had been carried out. If you mean it, add -yes", args[0], args[1], args[2])
	}
	return c.changeSaga(args, url.Values{"operation": {"Skip"}, "step": {args[2]}})
}

func sagaCompensate(c *call, args []string) error {
	if !c.yes {
		return usage("%s %s would compensate its steps, and any effect of its last step would remain. If you mean it, add -yes", args[0], args[1])
	}
	return c.changeSaga(args, url.Values{"operation": {"Compensate"}})
}

func sagaCancel(c *call, args []string) error {
	if !c.yes {
		return usage("%s %s would compensate its steps, and never complete. If you mean it, add -yes", args[0], args[1])
	}
	return c.changeSaga(args, url.Values{"operation": {"Cancel"}, "reason": args[2:]})
}

func sagaDelete(c *call, args []string) error {
	if !c.yes {
		return usage("the state and the events of %s %s would be deleted permanently. If you mean it, add -yes", args[0], args[1])
	}
	return c.changeSaga(args, url.Values{"operation": {"Delete"}})
}

// changeSaga applies the operation in form to the saga that args identify, and prints the saga's
// resulting status.
func (c *call) changeSaga(args []string, form url.Values) error {
	path, err := sagaPath(args)
	if err != nil {
		return err
	}
	return showChanged(c, path, form, func(s adminapi.Saga, t *table) { t.addSagas(s) })
}
