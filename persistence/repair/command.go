package repair

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"strconv"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Tool holds the program-specific settings of the command-line tool; see [Run].
type Tool struct {
	// Open opens the store that is named on the command line, for example by a path or a URL, and
	// returns it with a function that closes it. If change is true, the command may modify the
	// store, so Open must set Repair in the store's Config.
	Open func(ctx context.Context, name string, change bool) (s Store, closing func() error, err error)
	// Types are the types of your events and snapshots.
	Types Types
	// Out receives the tool's output.
	Out io.Writer
}

// ErrProblems is the error that [Run] wraps when the verify command finds problems.
var ErrProblems = errors.New("there are problems")

// Usage lists the commands.
const Usage = `verify STORE [PREFIX]      what is wrong with the persistence ids that begin with PREFIX
list STORE [PREFIX]        persistence ids, with the number of the last event
show STORE ID [FROM]       events of a persistence id
rebuild STORE ID           bring head and snapshots into line with the events
truncate STORE ID AFTER    delete the events and snapshots after an event
delete STORE ID            delete everything about a persistence id
copy STORE OTHER [PREFIX]  copy persistence ids into another store

The last four only say what they would do, unless you add -apply. Stop all nodes first.
`

// command describes a subcommand: its minimum and maximum number of arguments after the store,
// whether it modifies that store, and its implementation.
type command struct {
	least, most int
	changes     bool
	run         func(ctx context.Context, t *Tool, s Store, args []string, apply bool) error
}

func commands() map[string]command {
	return map[string]command{
		"verify":   {0, 1, false, verify},
		"list":     {0, 1, false, list},
		"show":     {1, 2, false, show},
		"rebuild":  {1, 1, true, rebuild},
		"truncate": {2, 2, true, truncate},
		"delete":   {1, 1, true, remove},
		"copy":     {1, 2, false, duplicate},
	}
}

// Run executes the command line args, which must not include the program's name. See [Usage].
func Run(ctx context.Context, t Tool, args []string) (err error) {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	apply := flags.Bool("apply", false, "")
	var words []string
	for len(args) > 0 { // flags may appear between the other arguments
		if err := flags.Parse(args); err != nil {
			return fmt.Errorf("%w\n%s", err, Usage)
		}
		args = flags.Args()
		if len(args) > 0 {
			words, args = append(words, args[0]), args[1:]
		}
	}
	if len(words) < 2 {
		return fmt.Errorf("a command and a store are needed\n%s", Usage)
	}
	cmd, ok := commands()[words[0]]
	if n := len(words) - 2; !ok || n < cmd.least || n > cmd.most {
		return fmt.Errorf("%s: unknown, or with other arguments\n%s", words[0], Usage)
	}
	s, closing, err := t.Open(ctx, words[1], cmd.changes && *apply)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closing()) }()
	return cmd.run(ctx, &t, s, words[2:], *apply)
}

func (t *Tool) printf(format string, args ...any) { fmt.Fprintf(t.Out, format, args...) }

// advise prints a hint about the -apply flag after a dry run.
func (t *Tool) advise(apply bool) {
	if !apply {
		t.printf("add -apply to do it\n")
	}
}

// optional returns the first argument, if there is one.
func optional(args []string) string { return append(args, "")[0] }

func verify(ctx context.Context, t *Tool, s Store, args []string, _ bool) error {
	found := 0
	for p, err := range Verify(ctx, s, t.Types, optional(args)) {
		if err != nil {
			return err
		}
		found++
		t.printf("%s, event %d: %s: %v\n    %s\n", p.ID, p.Seq, p.Kind, p.Err, p.Cure)
	}
	if found > 0 {
		return fmt.Errorf("%w: %d", ErrProblems, found)
	}
	t.printf("nothing is wrong\n")
	return nil
}

func list(ctx context.Context, t *Tool, s Store, args []string, _ bool) error {
	for id, err := range ids(ctx, s, optional(args)) {
		if err != nil {
			return err
		}
		highest, err := s.HighestSeq(ctx, id)
		if err != nil {
			return err
		}
		t.printf("%s\t%d\n", id, highest)
	}
	return nil
}

func show(ctx context.Context, t *Tool, s Store, args []string, _ bool) error {
	from, err := number(append(args, "1")[1])
	if err != nil {
		return err
	}
	for e, err := range s.Replay(ctx, args[0], from, persistence.SeqMax) {
		if err != nil {
			return err
		}
		t.printf("%d\t%s\t%s\t%s\n", e.Seq, e.Time.Format("2006-01-02T15:04:05Z07:00"), e.Name, t.text(e))
	}
	return nil
}

// text returns an event as JSON, or its size if it can't be decoded.
func (t *Tool) text(e persistence.Event) string {
	if message, ok := outbox.Describe(t.Types.Scope, e.Tags, e.Payload); ok && e.Name == journals.HandledName {
		if text, err := json.Marshal(message); err == nil {
			return string(text)
		}
	}
	if t.Types.Scope.Registry != nil {
		if events, err := t.Types.Adapters.Decode(t.Types.Scope, e); err == nil {
			if text, err := json.Marshal(events); err == nil {
				return string(text)
			}
		}
	}
	return strconv.Itoa(len(e.Payload)) + " bytes"
}

func rebuild(ctx context.Context, t *Tool, s Store, args []string, apply bool) error {
	steps, err := Rebuild(ctx, s, args[0], apply)
	for _, step := range steps {
		t.printf("%s\n", step)
	}
	if err != nil {
		return err
	}
	if len(steps) == 0 {
		t.printf("there is nothing to rebuild\n")
		return nil
	}
	t.advise(apply)
	return nil
}

func truncate(ctx context.Context, t *Tool, s Store, args []string, apply bool) error {
	after, err := number(args[1])
	if err != nil {
		return err
	}
	if after == 0 {
		return errors.New("to delete everything, use delete")
	}
	return cut(ctx, t, s, args[0], after, apply)
}

func remove(ctx context.Context, t *Tool, s Store, args []string, apply bool) error {
	return cut(ctx, t, s, args[0], 0, apply)
}

func cut(ctx context.Context, t *Tool, s Store, id string, after uint64, apply bool) error {
	events, err := Truncate(ctx, s, id, after, apply)
	if err != nil {
		return err
	}
	done := "are"
	if !apply {
		done = "would be"
	}
	t.printf("%d events of %s %s deleted\n", events, id, done)
	t.advise(apply)
	return nil
}

func duplicate(ctx context.Context, t *Tool, s Store, args []string, apply bool) (err error) {
	to, closing, err := t.Open(ctx, args[0], apply)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closing()) }()
	all, err := Copy(ctx, s, to, optional(args[1:]), apply)
	done := "copied"
	if !apply {
		done = "would be copied"
	}
	t.printf("%s: ids %d, events %d, snapshots %d\n", done, all.IDs, all.Events, all.Snapshots)
	if err == nil {
		t.advise(apply)
	}
	return err
}

func number(text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		return 0, fmt.Errorf("%q: want the number of an event", text)
	}
	return n, nil
}
