package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	flags := flag.NewFlagSet("mutants", flag.ContinueOnError)
	pattern := flags.String("run", "", "only mutants whose name matches this regular expression")
	jobs := flags.Int("jobs", 2, "how many are examined at a time")
	least := flags.Float64("least", 95, "per cent of the mutants that must be caught")
	cheapest := flags.Int("cheapest", 0, "run only so many checks of each mutant, the cheapest; 0: all")
	fit := flags.Bool("fit", false, "only check that each mutant still fits the code")
	if err := flags.Parse(args); err != nil {
		return err
	}
	pick, err := regexp.Compile(*pattern)
	if err != nil {
		return err
	}
	mutants := picked(all(), pick)
	if len(mutants) == 0 {
		return fmt.Errorf("no mutant matches %q", *pattern)
	}
	if *cheapest > 0 {
		for i, m := range mutants {
			mutants[i].checks = m.checks[:min(*cheapest, len(m.checks))]
		}
	}
	root, err := rootOf(ctx)
	if err != nil {
		return err
	}
	if *fit {
		return checkFit(root, mutants, out)
	}
	scratch, err := os.MkdirTemp("", "mutants-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	l := &runner{root: root, scratch: scratch, baselines: map[check]func() error{}}
	r := &report{out: out, verdicts: make([]verdict, len(mutants)), mutants: mutants}
	var running sync.WaitGroup
	slots := make(chan struct{}, max(*jobs, 1))
	for i, m := range mutants {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			v := l.examine(ctx, m)
			if ctx.Err() == nil {
				r.add(i, v)
			}
		})
	}
	running.Wait()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return r.end(*least)
}

// checkFit verifies that each mutant can still be applied to its source file, and returns the
// joined errors of those that can't.
func checkFit(root string, mutants []mutant, out io.Writer) error {
	var errs []error
	for _, m := range mutants {
		if _, _, err := m.plant(root); err != nil {
			errs = append(errs, err)
		}
	}
	fmt.Fprintf(out, "%d of %d mutants fit the code\n", len(mutants)-len(errs), len(mutants))
	return errors.Join(errs...)
}

// rootOf returns the root of the repository, from any folder in it.
func rootOf(ctx context.Context) (string, error) {
	work, err := exec.CommandContext(ctx, "go", "env", "GOWORK").Output()
	if err != nil {
		return "", err
	}
	if path := strings.TrimSpace(string(work)); path != "" {
		return filepath.Dir(path), nil
	}
	return "", errors.New("no go.work above this folder: run it inside of the repository")
}
