package simtest

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	flagSeed   = flag.Uint64("sim.seed", 0, "run only this seed, with all logs")
	flagSeeds  = flag.Int("sim.seeds", 0, "how many seeds to run, instead of what the test asks for")
	flagTimes  = flag.Int("sim.times", 1, "run so many times the seeds that the test asks for")
	flagFirst  = flag.Uint64("sim.first", 1, "the first seed to run")
	flagTwice  = flag.Float64("sim.twice", 0.02, "the share of seeds that are run twice to compare their traces")
	flagQuiet  = flag.Bool("sim.quiet", false, "with -sim.seed: don't print the logs as they come")
	flagOff    = flag.String("sim.off", "", "fields of Swarm to set to zero, with commas between them")
	flagKeep   = flag.String("sim.keep", "", "with -sim.seed: the parts of the seed to run, as the report of a shrunk run prints them")
	flagShrink = flag.Bool("sim.shrink", false, "with -sim.seed: shrink a failure, as a run of many seeds does")
	flagBudget = flag.Duration("sim.budget", 45*time.Second, "real time for shrinking a failure; 0: don't shrink")
	flagPages  = flag.String("sim.pages", "", "the folder for the HTML pages of failures; default: the test's artifacts with -artifacts, else the temporary folder")
	flagHang   = flag.Duration("sim.hang", 2*time.Minute, "real time without an event after which a seed counts as hanging, if no cause was found earlier")

	flagRecorded = flag.Bool("sim.recorded", false, "run each seed again with the recording of a failure report, and compare the traces")
	flagDecoders = flag.Int("sim.decoders", 1, "the default of remote.Config.Decoders, which follows GOMAXPROCS on a real node")
)

// Run calls script once for each of the given number of random seeds, each time with a new [World],
// until a seed fails. It then shrinks the lowest failing seed, by omitting faults and operations
// that the failure doesn't need. The report shows a timeline of the shrunk run, the command that
// replays it, and the path of an HTML diagram. A seed that hangs is reported too, and doesn't stop
// the others. These flags control the runs:
//
//	-sim.seed=N    run only seed N, with logs, and without shrinking
//	-sim.shrink    with -sim.seed: shrink the failure
//	-sim.keep=P    with -sim.seed: run only the parts P, as printed by a report
//	-sim.seeds=N   run N seeds, whatever the test asks for
//	-sim.times=N   run N times as many seeds as the test asks for
//	-sim.first=N   begin with seed N
//	-sim.off=A,B   turn off the faults A and B of the seed's [Swarm]
//	-sim.budget=D  shrink for at most the real time D, by default 45 s
//	-sim.pages=F   write HTML pages into the folder F
//	-sim.twice=P   run the fraction P of the seeds twice and compare the traces
//	-sim.recorded  compare each seed with a second run that is recorded as for a report
//
// List seeds that have failed in testdata/seeds/NAME_OF_TEST.txt, one per line, followed by a
// remark. They always run first.
//
// Seeds run in parallel, one per processor, and a seed may run many times, so script must keep all
// its state in local variables. Inside script, use [World.T] instead of the enclosing test. Calling
// Skip on it skips one seed; the test is skipped if all seeds are. The replay command selects a
// test by name, so give each call of Run its own test or subtest.
func Run(t *testing.T, seeds int, script func(w *World)) {
	t.Helper()
	s := newScenario(t, script)
	if *flagSeed != 0 {
		s.single(*flagSeed)
		return
	}
	if t.Name() != "" { // an example runs a single seed
		seeds = cmp.Or(*flagSeeds, seeds**flagTimes)
	}
	list := saved(t)
	for i := range seeds {
		list = append(list, max(*flagFirst, 1)+uint64(i)) // -sim.seed can't replay seed 0
	}
	s.campaign = &campaign{counts: map[string]int{}}
	began := time.Now()
	s.all(list, runtime.GOMAXPROCS(0))
	took := time.Since(began)
	if !t.Failed() {
		s.campaign.finish(t, seeds)
		t.Logf("%d seeds in %.1f s: %.0f seeds a minute", len(list), took.Seconds(), float64(len(list))/took.Minutes())
	}
}

// Replay runs script for the given seeds.
func Replay(t *testing.T, script func(w *World), seeds ...uint64) {
	t.Helper()
	s := newScenario(t, script)
	if *flagSeed != 0 && slices.Contains(seeds, *flagSeed) {
		s.single(*flagSeed)
		return
	}
	s.all(seeds, 1)
}

// scenario holds a simulation script, the test that runs it, and the settings that all its seeds
// share.
type scenario struct {
	t        testing.TB
	where    string // the import path of the test's package
	script   func(w *World)
	plan     plan          // restrictions from the flags -sim.keep and -sim.off
	budget   time.Duration // real time that shrinking a failure may take
	pages    string        // folder for HTML reports; empty disables them
	limits   hangLimits
	campaign *campaign // statistics over all seeds; nil if none are collected
	progress *progress
}

func newScenario(t *testing.T, script func(w *World)) *scenario {
	t.Helper()
	p, err := parsePlan(*flagOff, *flagKeep)
	switch {
	case err != nil:
		t.Fatal(err)
	case *flagSeeds < 0 || *flagTimes < 0:
		t.Fatal("-sim.seeds and -sim.times must not be negative, or no seed would run")
	case *flagKeep != "" && *flagSeed == 0:
		t.Fatal("-sim.keep selects parts of one seed: add -sim.seed, as in the report")
	}
	s := &scenario{t: t, where: testPackage(), script: script, plan: p, budget: *flagBudget, pages: cmp.Or(*flagPages, os.TempDir()),
		limits: defaultHangLimits(*flagHang), progress: newProgress(t.Name(), os.Stderr)}
	if t.Name() == "" { // an example has no real test
		return s
	}
	if f := flag.Lookup("test.artifacts"); *flagPages == "" && f != nil && f.Value.String() == "true" {
		s.pages = t.ArtifactDir()
	}
	if end, ok := t.Deadline(); ok {
		s.budget = min(s.budget, time.Until(end)/2)
	}
	return s
}

// single runs the one seed that the flag -sim.seed selects, and reports its result.
func (s *scenario) single(seed uint64) {
	s.t.Helper()
	if !*flagShrink {
		s.budget = 0
	}
	s.conclude([]*outcome{s.verify(seed, !*flagQuiet && !*flagShrink)})
}

// maxHangs is the number of hanging seeds after which no more are started. Each leaves its
// goroutines behind.
const maxHangs = 3

// all runs seeds on several goroutines. After a failure it starts no more seeds, but those that
// have begun finish, so the first failure in the list is always found.
func (s *scenario) all(seeds []uint64, workers int) {
	s.t.Helper()
	var (
		mu          sync.Mutex
		next, hangs int
		passed      int
		stop        bool
		ended       []*outcome // outcomes of the seeds that didn't pass
		wg          sync.WaitGroup
	)
	nextSeed := func(last *outcome) (index int, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case last == nil:
		case last.passed():
			passed++
		case last.hang != "":
			hangs++
			ended, stop = append(ended, last), stop || hangs >= maxHangs
		case last.skipped():
			ended, stop = append(ended, last), stop || s.t.Skipped()
		default:
			ended, stop = append(ended, last), true
		}
		next++
		return next - 1, !stop && next <= len(seeds)
	}
	s.progress.expect(len(seeds))
	for range min(workers, len(seeds)) {
		wg.Go(func() {
			for i, ok := nextSeed(nil); ok; {
				o := s.verify(seeds[i], false)
				o.index = i
				s.progress.ended(o)
				i, ok = nextSeed(o)
			}
		})
	}
	wg.Wait()
	before := len(ended)
	if passed > 0 {
		ended = slices.DeleteFunc(ended, (*outcome).skipped)
		if len(ended) < before {
			s.t.Logf("%d of %d seeds were skipped", before-len(ended), len(seeds))
		}
	}
	s.conclude(ended)
}

// verify runs a seed and returns its outcome. For the fraction -sim.twice of the seeds, it runs the
// seed again and checks that the traces are identical. If echo is true, logs are printed as they
// are written.
func (s *scenario) verify(seed uint64, echo bool) *outcome {
	// The seed alone decides whether it runs twice.
	twice := *flagRecorded || float64(mix(seed, 0x9e3779b97f4a7c15)>>11)/(1<<53) < *flagTwice
	first := s.play(take{seed: seed, plan: s.plan, echo: echo, keep: twice, first: true})
	if !twice || first.hang != "" || first.v.skipped || first.v.outer {
		return first
	}
	o := s.play(take{seed: seed, plan: s.plan, follow: first.w.trace.all, detailed: *flagRecorded})
	if o.hang != "" {
		return o
	}
	a, b := &first.w.trace, &o.w.trace
	if b.differ == "" && b.count < a.count {
		b.differ = fmt.Sprintf("event %d: the second run had ended, the first goes on with\n  %v", b.count, a.all[b.count])
	}
	if b.hash != a.hash || b.differ != "" {
		o.differs = fmt.Sprintf("runs differently each time; hashes %#x and %#x. The first difference is at %s", a.hash, b.hash, b.differ)
	}
	if first.v.failed {
		if o.differs == "" {
			return first
		}
		o.differs += "\nThe first run failed: " + first.v.text[0]
	}
	return o
}

// conclude fails the test if any of the given runs failed, hung or wasn't repeatable. It reports
// one failure in full, followed by all hangs and unrepeatable seeds. Otherwise it skips the test if
// one of the runs was skipped.
func (s *scenario) conclude(ended []*outcome) {
	s.t.Helper()
	var failed []*outcome
	var reports []string
	for _, o := range ended {
		switch {
		case o.hang != "":
			reports = append(reports, fmt.Sprintf("seed %d %s\nreplay: %s", o.seed, o.hang, s.replay(o.take)))
		case o.differs != "":
			reports = append(reports, fmt.Sprintf("seed %d %s\nreplay: %s -sim.twice=1", o.seed, o.differs, s.replay(o.take)))
		case o.v.failed:
			failed = append(failed, o)
		}
	}
	slices.SortStableFunc(failed, func(a, b *outcome) int { return cmp.Compare(a.rank(), b.rank()) })
	if len(failed) > 0 {
		reports = append([]string{s.explain(failed[0], failed[1:])}, reports...)
	}
	if len(reports) > 0 {
		s.t.Fatalf("%s", strings.Join(reports, "\n\n"))
	}
	if i := slices.IndexFunc(ended, (*outcome).skipped); i >= 0 {
		s.t.Skipf("%s (seed %d)", strings.Join(ended[i].v.text, " "), ended[i].seed)
	}
}

// saved returns the previously failing seeds that are listed for t in testdata/seeds. They are only
// weak regression tests, because most code changes alter what a seed does.
func saved(t *testing.T) (seeds []uint64) {
	t.Helper()
	name := strings.ReplaceAll(t.Name(), "/", "_")
	text, err := os.ReadFile(filepath.Join("testdata", "seeds", name+".txt"))
	if err != nil {
		return nil
	}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		seed, err := strconv.ParseUint(strings.TrimRight(words[0], ":,"), 10, 64)
		if err != nil {
			t.Fatalf("testdata/seeds/%s.txt: %v", name, err)
		}
		seeds = append(seeds, seed)
	}
	return seeds
}

// replay returns the command that repeats a run.
func (s *scenario) replay(r take) string {
	parts := strings.Split(s.t.Name(), "/")
	for i := range parts {
		parts[i] = "^" + regexp.QuoteMeta(parts[i]) + "$"
	}
	pattern := strings.ReplaceAll(strings.Join(parts, "/"), "'", `'\''`)
	return fmt.Sprintf("go test %s -run '%s' -sim.seed=%d%s%s", s.where, pattern, r.seed, r.plan.flags(), ownFlags(flag.CommandLine))
}

// ownFlags returns the flags that the test has defined, and -sim.decoders and -sim.recorded, if the
// command line has set them. A replay needs them too.
func ownFlags(flags *flag.FlagSet) (text string) {
	flags.Visit(func(f *flag.Flag) {
		if f.Name == "sim.decoders" || f.Name == "sim.recorded" || !strings.HasPrefix(f.Name, "test.") && !strings.HasPrefix(f.Name, "sim.") {
			text += fmt.Sprintf(" -%s='%s'", f.Name, strings.ReplaceAll(f.Value.String(), "'", `'\''`))
		}
	})
	return text
}

// testPackage returns the import path of the package whose tests are running. The caller of [Run]
// may be a helper in another package.
func testPackage() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Path != "" {
		return strings.TrimSuffix(info.Path, ".test")
	}
	return "."
}
