package troupe

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
)

// Options are what a program decides about its nodes. The zero value runs a node without a store.
type Options struct {
	// Drivers are the databases that the program supports, such as sqlite.Driver{} and
	// postgres.Driver{}. Default: none, so the node has no store.
	Drivers []persistence.Driver
	// Settings has the program's defaults, and receives the settings from the file, the environment
	// and the flags before setup is called. Default: zero [Settings].
	Settings Configurable
	// Flags defines the application's flags. They may set fields of Settings, and win over the file.
	// A flag replaces the built-in flag with the same name. The node reads the file of such a -config only
	// if that file is a regular file with nothing but valid settings. Default: only the built-in flags.
	Flags func(flags *flag.FlagSet)
	// Configure changes or checks the settings after all sources were read. It is the place for
	// what no file can contain, such as a logger or a tracer. Default: nothing is changed.
	Configure func(s *Settings) error
	// Forms are further ways to write values in the file; see [config.As]. Default: none.
	Forms []config.Form
	// Args is the command line without the program's name. Default: that of the process for
	// [Main], and none for [Run] and [Start].
	Args []string
	// Loaded says that the program has read Settings itself, so that no file, variable or flag is
	// read, and Flags, Forms and Args have no effect. Default false.
	Loaded bool
	// JournalKey is the key of the cluster setting that has the journal's id, and keeps nodes with
	// another journal out. Default "troupe.journal". A running service that moves onto this package
	// sets the key that it has used so far, so that old and new nodes check each other.
	JournalKey string
}

// Main is the whole main function of a service. It is [Run] with the command line of the process, and
// leaves the cluster on an interrupt or SIGTERM; a second signal ends the process at once. Main
// prints the error, if there is one, and exits with its [ExitCode].
func Main(name string, o Options, setup func(n *Node) error) {
	if o.Args == nil {
		o.Args = os.Args[1:]
	}
	err := run(context.Background(), name, o, setup, true)
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
	}
	os.Exit(ExitCode(err))
}

// Run runs a node of the named service until it has left its cluster, because ctx has ended or an
// operator has asked it to; it then returns nil. Otherwise it returns why the node didn't start, why
// it ended, or what was lost when it stopped. Nothing of the node is left when Run returns.
//
// The name is that of the actor system and, by default, of the cluster. Run calls setup once, before
// the node joins. So setup starts components, but can't ask them; see [Node.OnUp]. If the node is asked
// to stop during setup, [Node.Context] ends. A panic in setup is an error with the stack.
//
// With the flag -backup, Run starts no node: it copies the store's files, and returns.
func Run(ctx context.Context, name string, o Options, setup func(n *Node) error) error {
	return run(ctx, name, o, setup, false)
}

const exitUsage = 2

// ExitCode returns the exit code for the result of [Run]: 0 after -help, 2 for a wrong command line,
// and otherwise that of [cluster.ExitCode].
func ExitCode(err error) int {
	switch {
	case errors.Is(err, flag.ErrHelp):
		return cluster.ExitLeft
	case errors.Is(err, errUsage):
		return exitUsage
	}
	return cluster.ExitCode(err)
}

func run(ctx context.Context, name string, o Options, setup func(*Node) error, signals bool) error {
	asked, err := load(name, o, config.Loader.Load)
	if err != nil {
		return err
	}
	s := asked.settings
	if asked.backupDir != "" {
		return backUp(ctx, name, asked, o.Drivers, signals)
	}
	p := &process{settings: s, warnings: asked.warnings, setup: setup}
	return p.run(ctx, name, o, signals)
}

// process is what [Run] and [Start] add to a [Node]: the storage, the servers, and joining.
type process struct {
	settings  *Settings
	warnings  []string // about the settings; they wait for the node's logger
	setup     func(*Node) error
	storage   *storage
	discovery *heldDiscovery // nil with seeds
	node      *Node          // nil unless open has succeeded
	opened    chan<- *Node   // gets node; nil unless [Start] waits for it
	refusal   error          // of open
}

// run opens the storage, and runs the node to its end.
func (p *process) run(ctx context.Context, name string, o Options, signals bool) (err error) {
	s := p.settings
	if stopped, err := p.openStorage(ctx, name, o.Drivers, signals); stopped || err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.storage.close()) }() // after the actors that use it
	p.storage.configure(s, cmp.Or(o.JournalKey, journalSetting))
	p.warnings = append(p.warnings, s.reserveShutdown()...)

	runner := cluster.Runner{Name: name, System: s.System, Cluster: s.Cluster, Signals: signals, Open: p.open, Up: p.up}
	if s.Cluster.Bootstrap == nil {
		runner.Cluster.JoinLater = true
	} else {
		p.discovery = &heldDiscovery{Bootstrapper: s.Cluster.Bootstrap}
		runner.Cluster.Bootstrap = p.discovery
	}
	err = runner.Run(ctx)
	if p.node == nil {
		if p.refusal != nil && err != nil {
			return p.refusal // the runner would say that the node was joining
		}
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "listen" {
			return fmt.Errorf("%w; choose another address with -listen", err)
		}
		return err
	}
	p.node.closeHTTP()
	if errors.Is(err, cluster.ErrSuperseded) && errors.Is(p.node.Err(), persistence.ErrFenced) {
		return p.node.Err() // the cause of the cluster's end
	}
	return errors.Join(err, p.node.Err())
}

// openStorage may wait long for a database. It reports whether the node was asked to stop meanwhile, and
// then leaves nothing open.
func (p *process) openStorage(ctx context.Context, name string, drivers []persistence.Driver, signals bool) (stopped bool, err error) {
	if signals { // until the actor system exists, and handles them
		var release func()
		ctx, release = signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		defer release()
		context.AfterFunc(ctx, release) // a second signal ends the process
	}
	p.storage, err = openStorage(ctx, name, p.settings, drivers)
	switch {
	case ctx.Err() == nil:
		return false, err
	case err != nil:
		return true, nil
	}
	return true, p.storage.close()
}

func (p *process) open(ctx context.Context, cl *cluster.Cluster) error {
	for _, warning := range p.warnings {
		cl.System().Log().Warn().Msg(warning)
	}
	// The runner sees the end of ctx only after setup, which may be waiting for the node's context.
	defer context.AfterFunc(ctx, func() { cl.System().BeginStop("it was asked to stop during setup") })()
	n, err := Attach(cl, p.storage.backend(cl.System()), *p.settings, p.setup)
	if err == nil && ctx.Err() != nil {
		return nil
	}
	if err == nil {
		if err = p.start(n); err != nil {
			n.closeHTTP()
		}
	}
	p.refusal = err
	if err != nil {
		return err
	}
	p.node = n
	if p.opened != nil {
		p.opened <- n
	}
	return nil
}

// up stops a node that has joined a cluster whose writes its journal would refuse.
func (p *process) up(context.Context, *cluster.Cluster) error {
	if p.node != nil {
		p.storage.checkStamp(p.node, p.storage.stamp)
	}
	return nil
}

// start opens the ports and then joins, so that a node whose port is taken never becomes a member.
func (p *process) start(n *Node) error {
	if err := p.storage.watch(n); err != nil {
		return err
	}
	certificate.WatchStore(n.System(), "the journal", n.backend.Store)
	if err := n.listenHTTP(); err != nil {
		return err
	}
	if err := p.discovery.release(n.cluster); err != nil { // management serves the discovery's route
		return err
	}
	if err := manage(n); err != nil {
		return err
	}
	switch c := p.settings.Cluster; {
	case c.JoinLater || c.Bootstrap != nil:
		return nil
	case len(c.Seeds) > 0:
		return n.cluster.JoinSeeds(c.Seeds...)
	}
	return n.cluster.JoinSeeds(n.cluster.Self().Addr)
}

// manage starts the management. Without a port, it still answers the management of other nodes.
func manage(n *Node) (err error) {
	c := n.settings.Management
	if c.Journal == nil && c.Token != "" && n.backend.Store != nil {
		c.Journal = n.backend.Store
	}
	if c.Listen == None {
		c.Listen = ""
		_, err = management.Handler(n.cluster, c)
	} else if _, err = management.Start(n.cluster, c); err != nil {
		err = fmt.Errorf("%w (flag -management)", err)
	}
	return err
}

// unbindMargin is the time that closing the HTTP server may take besides Drain and Grace.
const unbindMargin = 2 * time.Second

// reserveShutdown makes the phase in which HTTP stops long enough, unless the phase has its own timeout.
func (s *Settings) reserveShutdown() (warnings []string) {
	if s.System.Shutdown == nil {
		s.System.Shutdown = map[actor.Phase]actor.PhaseConfig{}
	}
	phase := s.System.Shutdown[actor.PhaseServiceUnbind]
	needed := s.HTTP.drain(false) + s.HTTP.grace() + unbindMargin
	phase.Timeout = cmp.Or(phase.Timeout, needed)
	if phase.Timeout < needed {
		warnings = append(warnings, fmt.Sprintf("system.shutdown.%s.timeout is %v, so a stop may cut requests off: "+
			"raise it to %v, or lower http.drain and http.grace", actor.PhaseServiceUnbind, phase.Timeout, needed))
	}
	s.System.Shutdown[actor.PhaseServiceUnbind] = phase
	return warnings
}
