package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/database"
)

// deployment holds the running processes and the database of one of the compared runtimes.
type deployment struct {
	program
	database *database.Database // nil if the workloads need no database
	// processes lists the child processes: first those that host actors, and last the one that
	// generates the load.
	processes []*process
}

// start starts the processes for the workloads of g: a host, unless the workloads are local, and
// then the caller that generates the load. where is the URL of the database.
func (d *deployment) start(g group, where string) (err error) {
	roles := []string{"host", "caller"}
	if g.isLocal() {
		roles = roles[1:]
	}
	for _, role := range roles {
		where, err = d.add(role, g, where)
		if err != nil {
			return err
		}
	}
	return nil
}

// add starts a process with the given role and waits for its first line of output, which it
// returns. For a host, that line is its address.
func (d *deployment) add(role string, g group, where string) (string, error) {
	p, err := startProcess(d.program, role, string(g), where)
	if err != nil {
		return "", err
	}
	d.processes = append(d.processes, p)
	line, err := p.readLine()
	if err != nil {
		return "", fmt.Errorf("start the %s: %w", role, err)
	}
	return line, nil
}

// shortestSample is the time for which one sample repeats a short workload. /proc counts processor
// time in ticks of 10 ms, so in a single run of 70 ms, one tick of the JIT compilers would already
// exceed -compilers, and luck would decide whether the sample counts.
const shortestSample = 400 * time.Millisecond

// measure takes one sample of w and returns its results. compiling is the percentage of the
// deployment's CPU time that the JVM's JIT compilers used meanwhile.
func (d *deployment) measure(w workload) (figures compare.Figures, compiling float64, err error) {
	before, err := d.usage()
	if err != nil {
		return nil, 0, err
	}
	figures, err = d.repeatWorkload(w, shortestSample)
	if err != nil {
		return nil, 0, err
	}
	after, err := d.usage()
	return figures, after.Since(before).Compiling(), err
}

// repeatWorkload runs w until the time least has passed, and returns the mean of its results.
func (d *deployment) repeatWorkload(w workload, least time.Duration) (compare.Figures, error) {
	return repeatFor(least, func() (compare.Figures, error) { return d.runWorkload(w) })
}

// repeatFor calls run once, and then again until the time least has passed. It returns the mean of
// each figure, or the first error.
func repeatFor(least time.Duration, run func() (compare.Figures, error)) (compare.Figures, error) {
	total, calls := compare.Figures{}, 0
	for begun := time.Now(); calls == 0 || time.Since(begun) < least; calls++ {
		figures, err := run()
		if err != nil {
			return nil, err
		}
		for name, value := range figures { //det:ok each figure has its own sum
			total[name] += value
		}
	}
	for name := range total { //det:ok each figure has its own mean
		total[name] /= float64(calls)
	}
	return total, nil
}

// usage returns the total CPU time that the deployment's processes have used, excluding the
// database server.
func (d *deployment) usage() (compare.Usage, error) {
	var pids []int
	for _, p := range d.processes {
		pids = append(pids, p.cmd.Process.Pid)
	}
	return compare.UsageOf(pids...)
}

// runWorkload instructs the load-generating process to run w once, and returns the results that it
// prints.
func (d *deployment) runWorkload(w workload) (figures compare.Figures, err error) {
	caller := d.processes[len(d.processes)-1]
	if _, err := fmt.Fprintln(caller.input, w.id, w.operations, w.rate); err != nil {
		return nil, err
	}
	answer, err := caller.readLine()
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal([]byte(answer), &figures); err != nil {
		return nil, fmt.Errorf("the caller has printed %q instead of its figures", answer)
	}
	return figures, nil
}

// stop stops the deployment's processes and drops its database.
func (d *deployment) stop() error {
	for _, p := range slices.Backward(d.processes) {
		_ = p.input.Close() // the process exits when its input is closed
		_ = p.cmd.Wait()    // the exit code doesn't matter
	}
	if d.database == nil {
		return nil
	}
	return d.database.Drop(context.Background())
}

// process is a child process of the benchmark, with pipes to its input and output. It either hosts
// actors or generates load.
type process struct {
	cmd    *exec.Cmd
	input  io.WriteCloser
	output *bufio.Reader
}

func startProcess(c program, args ...string) (*process, error) {
	cmd := exec.Command(c.path, slices.Concat(c.args, args)...)
	cmd.Stderr, cmd.Env = os.Stderr, append(os.Environ(), c.env...)
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &process{cmd, input, bufio.NewReader(output)}, cmd.Start()
}

// readLine returns the next line of the output. It kills a process that is silent for compare.RunTime.
func (p *process) readLine() (string, error) {
	limit := time.AfterFunc(compare.RunTime, func() { _ = p.cmd.Process.Kill() })
	line, err := p.output.ReadString('\n')
	if !limit.Stop() {
		return "", fmt.Errorf("no answer after %v", compare.RunTime)
	}
	if err != nil {
		return "", fmt.Errorf("the process has ended: %w", err)
	}
	return strings.TrimSpace(line), nil
}
