package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Node is one process of the cluster.
type Node struct {
	// Name is the prefix of the node's lines in the merged output.
	Name string
	Role string
	// Listen is the node's cluster address, as host:port.
	Listen string
	// HTTP is the node's HTTP address, as host:port. It is empty if the node doesn't serve HTTP.
	HTTP string
	Args []string
}

// Member is a node's entry in the cluster's membership list.
type Member struct {
	// Address is the member's cluster address, as host:port.
	Address string `json:"address"`
	// Status is the member's status in lower case, such as "joining" or "up".
	Status    string `json:"status"`
	Reachable bool   `json:"reachable"`
}

// Config configures a launcher. Binary, Nodes and Out are required.
type Config struct {
	Binary string
	// Env is the environment of the nodes. Default nil: they inherit the launcher's environment.
	Env []string
	// Nodes are the nodes to run. All start at the same time.
	Nodes []Node
	// LeaveOrder lists groups of node names in shutdown order. The nodes of a group leave together,
	// and the next group begins when they have exited. Nodes that aren't listed leave first.
	LeaveOrder [][]string
	Out        io.Writer
	Color      bool
	// FormWithin is how long the cluster may take to form. Default 30 s.
	FormWithin time.Duration
	// LeaveWithin is how long all nodes together may take to leave before they are killed.
	// Default 13 s.
	LeaveWithin time.Duration
	// RestartMin and RestartMax limit the pause before a node is restarted. Defaults 1 s
	// and 10 s. The pause doubles each time that the node has run for less than RestartMax.
	RestartMin, RestartMax time.Duration
	// RestartLeft also restarts a node that has left the cluster, as a rolling update would.
	RestartLeft bool
	// Members returns the members of the cluster. Default nil: the launcher fetches /members from
	// the nodes that serve HTTP.
	Members func(ctx context.Context) ([]Member, error)
	// Formed writes a message for the user once all nodes are up.
	Formed func(w io.Writer, took time.Duration, members []Member)
}

// Launcher starts, restarts and stops the node processes. Create one with [New].
type Launcher struct {
	config Config
	stream *stream
	// fatal receives the errors that make Run stop all nodes, such as a node's invalid
	// configuration.
	fatal   chan error
	leaving context.Context
	leave   context.CancelFunc
	nodes   sync.WaitGroup
	formed  atomic.Bool // set once all nodes have been up

	mu      sync.Mutex // guards the map of running processes
	running map[string]*process
}

// New returns a launcher. It doesn't start anything yet.
func New(config Config) *Launcher {
	l := &Launcher{config: config, fatal: make(chan error, len(config.Nodes)+1), running: map[string]*process{}}
	l.stream = &stream{out: config.Out, color: config.Color, width: len(self)}
	for _, n := range config.Nodes {
		l.stream.width = max(l.stream.width, len(n.Name))
	}
	l.leaving, l.leave = context.WithCancel(context.Background())
	return l
}

const self = "launcher"

func (l *Launcher) say(format string, args ...any) {
	l.stream.line(len(l.config.Nodes), self, fmt.Appendf(nil, format, args...))
}

// Run starts the nodes and keeps them running until ctx is done or a fatal error occurs. It then
// asks them to leave the cluster. Run returns nil if there was no fatal error and all nodes left
// cleanly.
func (l *Launcher) Run(ctx context.Context) error {
	began := time.Now()
	for i, n := range l.config.Nodes {
		l.nodes.Go(func() { l.supervise(i, n) })
	}
	formed := make(chan struct{})
	go func() {
		defer close(formed)
		l.awaitFormed(ctx, began)
	}()
	var failed error
	select {
	case <-ctx.Done():
		l.say("leaving: the nodes go one after the other")
	case failed = <-l.fatal:
		l.say("%v", failed)
		l.say("the other nodes leave")
	}
	err := l.stop()
	<-formed
	if err == nil {
		l.say("all nodes have ended")
	}
	return errors.Join(failed, err)
}

// supervise runs node n, whose index in Config.Nodes is i, and restarts it after it crashes or is
// downed.
func (l *Launcher) supervise(i int, n Node) {
	backoff := actor.Backoff{Min: cmp.Or(l.config.RestartMin, time.Second), Max: cmp.Or(l.config.RestartMax, 10*time.Second)}
	for restarts := 0; ; restarts++ {
		p := l.start(i, n)
		if p == nil {
			return
		}
		<-p.ended
		l.mu.Lock()
		delete(l.running, n.Name)
		l.mu.Unlock()
		if l.leaving.Err() != nil {
			return
		}
		switch p.code {
		case ExitLeft:
			if l.config.RestartLeft {
				break
			}
			l.say("%s has left the cluster and isn't restarted", n.Name)
			return
		case ExitConfig:
			// Windows gives a killed process the same exit code. If the cluster has formed, the
			// configuration has worked, so a kill is the likely cause.
			if runtime.GOOS == "windows" && l.formed.Load() {
				break
			}
			l.fatal <- fmt.Errorf("%s could not run: %s", n.Name, p.out.lastLine())
			return
		}
		if time.Since(p.started) > backoff.Max {
			restarts = 0
		}
		pause := backoff.Delay(restarts, nil)
		switch p.code {
		case ExitLeft:
			l.say("%s has left the cluster; it restarts in %v", n.Name, pause)
		case ExitDowned:
			l.say("%s was removed from the cluster (exit code %d); it restarts in %v", n.Name, p.code, pause)
		default:
			l.say("%s ended by itself (%s); it restarts in %v", n.Name, p.how, pause)
		}
		select {
		case <-time.After(pause):
		case <-l.leaving.Done():
			return
		}
	}
}

// start starts a process for node n, whose index in Config.Nodes is i. It returns nil if the
// shutdown has begun, or after sending a start error to l.fatal.
func (l *Launcher) start(i int, n Node) *process {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leaving.Err() != nil {
		return nil
	}
	p, err := startProcess(l.config.Binary, n.Args, l.config.Env, &prefixer{stream: l.stream, index: i, name: n.Name})
	if err != nil {
		l.fatal <- err
		return nil
	}
	l.running[n.Name] = p
	return p
}

// stop asks the nodes to leave in the order of Config.LeaveOrder, and waits until they have exited.
// It kills those that are still running after Config.LeaveWithin. The error names each node that
// didn't leave cleanly.
func (l *Launcher) stop() error {
	l.mu.Lock()
	// Cancel under the lock, so that no process can start after the map has been copied.
	l.leave()
	running := maps.Clone(l.running)
	l.mu.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(l.config.LeaveWithin, 13*time.Second))
	defer cancel()
	var errs []error
	for _, row := range l.rows() {
		for _, name := range row {
			if p := running[name]; p != nil {
				p.askToLeave()
			}
		}
		for _, name := range row {
			if p := running[name]; p != nil {
				errs = append(errs, l.awaitLeft(ctx, name, p))
			}
		}
	}
	l.nodes.Wait()
	return errors.Join(errs...)
}

func (l *Launcher) awaitLeft(ctx context.Context, name string, p *process) error {
	select {
	case <-p.ended:
	case <-ctx.Done():
		select {
		case <-p.ended: // the process has already exited, so don't report it as killed
		default:
			p.kill()
			<-p.ended
			return fmt.Errorf("%s did not leave in time and was killed", name)
		}
	}
	if p.code != ExitLeft {
		return fmt.Errorf("%s did not leave cleanly: %s", name, p.how)
	}
	return nil
}

// rows returns the groups of Config.LeaveOrder, preceded by a group of all nodes that it omits.
func (l *Launcher) rows() [][]string {
	var first []string
	for _, n := range l.config.Nodes {
		if !slices.ContainsFunc(l.config.LeaveOrder, func(row []string) bool { return slices.Contains(row, n.Name) }) {
			first = append(first, n.Name)
		}
	}
	return append([][]string{first}, l.config.LeaveOrder...)
}

// awaitFormed polls the membership until all nodes are up, and then calls Config.Formed. It reports
// a fatal error if that takes longer than Config.FormWithin.
func (l *Launcher) awaitFormed(ctx context.Context, began time.Time) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(l.config.FormWithin, 30*time.Second))
	defer cancel()
	ask := l.config.Members
	if ask == nil {
		ask = l.askNodes
	}
	ticker := time.Tick(50 * time.Millisecond)
	for {
		members, err := ask(ctx)
		missing := l.missing(members)
		if err == nil && len(missing) == 0 {
			l.formed.Store(true)
			var b strings.Builder
			if l.config.Formed != nil {
				l.config.Formed(&b, time.Since(began), members)
				l.stream.text(b.String())
			}
			return
		}
		select {
		case <-ticker:
		case <-l.leaving.Done():
			return
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				l.fatal <- fmt.Errorf("the cluster did not form within %v: not Up: %s (%w)", cmp.Or(l.config.FormWithin, 30*time.Second),
					strings.Join(missing, ", "), errors.Join(err, ctx.Err()))
			}
			return
		}
	}
}

// missing returns the names of the configured nodes that members doesn't list as up and reachable.
func (l *Launcher) missing(members []Member) []string {
	var names []string
	for _, n := range l.config.Nodes {
		if !slices.ContainsFunc(members, func(m Member) bool { return m.Address == n.Listen && m.Status == "up" && m.Reachable }) {
			names = append(names, n.Name)
		}
	}
	return names
}
