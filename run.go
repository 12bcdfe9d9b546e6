package troupe

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/service"
	"github.com/troupe-go/troupe/persistence"
)

// Options holds the choices that a program makes in code, such as its database drivers and default
// settings. The zero value runs a node without a store.
type Options struct {
	// Drivers are the databases that the program supports, such as sqlite.Driver{} and
	// postgres.Driver{}. Default: none, so the node has no store.
	Drivers []persistence.Driver
	// Settings points to the program's default settings. The values from the configuration file,
	// the environment and the flags are written into it before the setup function is called.
	// Default: zero [Settings].
	Settings Configurable
	// Flags defines the application's command-line flags. They may set fields of Settings, and
	// override the configuration file. An application flag replaces the built-in flag with the same
	// name. If the application defines its own -config, the node reads that file only if it is a
	// regular file that contains nothing but valid settings. Default: only the built-in flags.
	Flags func(flags *flag.FlagSet)
	// Configure is called to change or check the settings after the file, the environment and the
	// flags have been read. Use it for values that a file can't express, such as a logger or a
	// tracer. Default: nothing is changed.
	Configure func(s *Settings) error
	// Forms defines how values of additional Go types are written in the configuration file; see
	// [config.As]. Default: none.
	Forms []config.Form
	// Args is the command line without the program's name. Default: that of the process for
	// [Main], and none for [Run] and [Start].
	Args []string
	// Loaded indicates that the program has already loaded Settings itself. The node then reads no
	// file, environment variable or flag, and ignores Flags, Forms and Args. Default false.
	Loaded bool
	// JournalKey is the name of the cluster setting in which a node publishes its journal's id, so
	// that nodes with a different journal can't join. Default "troupe.journal". When you migrate a
	// running service to this package, set the key that the service already uses, so that old and
	// new nodes check each other.
	JournalKey string
	// OpenAPI returns the description of the service's HTTP API; see httpapi.Describe. Setting it
	// adds the flag -openapi, with which [Main] and [Run] print the description and start no node.
	// Default: there is no such flag.
	OpenAPI func() ([]byte, error)
}

// Main is the whole main function of a service. It is like [Run], but uses the command line of the
// process, and leaves the cluster on an interrupt or SIGTERM; a second signal terminates the
// process at once. Main prints the error, if there is one, and exits with its [ExitCode].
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

// Run runs a node of the named service, and blocks until the node has stopped. It returns nil if
// the node left its cluster because ctx was done or an operator asked it to. Otherwise the error
// explains why the node didn't start, why it stopped, or which work was lost during the stop. All
// of the node's resources are released when Run returns.
//
// name is the name of the actor system and, by default, of the cluster. Run calls setup once,
// before the node joins. The setup function can therefore start components, but can't ask them; use
// [Node.OnUp] for that. If the node is asked to stop during setup, [Node.Context] is cancelled. A
// panic in setup is returned as an error that includes the stack trace.
//
// With the flag -backup, Run starts no node: it copies the store's files, and returns.
func Run(ctx context.Context, name string, o Options, setup func(n *Node) error) error {
	return run(ctx, name, o, setup, false)
}

const exitUsage = 2

// ExitCode returns the process's exit code for an error from [Run]: 0 after -help, 2 for an invalid
// command line, and otherwise the result of [cluster.ExitCode].
func ExitCode(err error) int {
	switch {
	case errors.Is(err, flag.ErrHelp):
		return cluster.ExitLeft
	case errors.Is(err, service.ErrUsage):
		return exitUsage
	}
	return cluster.ExitCode(err)
}

func run(ctx context.Context, name string, o Options, setup func(*Node) error, signals bool) error {
	s, from := o.sources(name)
	asked, err := from.Load()
	if err != nil {
		return err
	}
	if asked.PrintsOpenAPI {
		return printOpenAPI(o.OpenAPI)
	}
	if asked.BackupDir != "" {
		return service.BackUp(ctx, name, s.sections(), asked, o.Drivers, signals)
	}
	p := &process{settings: s.clone(), asked: asked, setup: setup}
	return p.run(ctx, name, o, signals)
}

func printOpenAPI(describe func() ([]byte, error)) error {
	document, err := describe()
	if err == nil {
		_, err = os.Stdout.Write(document)
	}
	return err
}

// process runs a [Node] for [Run] and [Start]. It opens the storage, starts the HTTP and management
// servers, and joins the cluster.
type process struct {
	settings *Settings
	asked    service.Invocation // holds the warnings about the settings, which open logs
	setup    func(*Node) error
	storage  *service.Storage
	// Wrapper that delays the search for the cluster until setup has succeeded; nil if
	// Cluster.Bootstrap isn't set.
	discovery *service.HeldDiscovery
	node      *Node        // the running node; nil until its setup has succeeded and its ports are open
	opened    chan<- *Node // passes the started node to Start; nil for Run and Main
	openErr   error        // error from the setup function or from starting the node
}

// run opens the storage, runs the node until it has stopped, and closes the storage. If signals is
// set, an interrupt or SIGTERM stops the node.
func (p *process) run(ctx context.Context, name string, o Options, signals bool) (err error) {
	s := p.settings.sections()
	if stopped, err := p.openStorage(ctx, name, o.Drivers, signals); stopped || err != nil {
		return err
	}
	// Runs after the actors that use the store have stopped.
	defer func() { err = errors.Join(err, p.storage.Close()) }()
	if err := p.storage.PrepareDiscovery(ctx, s); err != nil {
		return err
	}
	p.storage.Configure(s, o.JournalKey)
	p.asked.Warnings = append(p.asked.Warnings, s.ReserveShutdown()...)

	runner := cluster.Runner{Name: name, System: s.System, Cluster: s.Cluster, Signals: signals, Open: p.open, Up: p.up}
	runner.Prepare = p.storage.OfferLeases
	// Keep the runner from joining at once. p.start joins after the setup function has succeeded.
	if s.Cluster.Bootstrap == nil {
		runner.Cluster.JoinLater = true
	} else {
		p.discovery = &service.HeldDiscovery{Bootstrapper: s.Cluster.Bootstrap}
		runner.Cluster.Bootstrap = p.discovery
	}
	err = runner.Run(ctx)
	if p.node == nil {
		if p.openErr != nil && err != nil {
			return p.openErr // the runner's error would blame the join instead
		}
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "listen" {
			return fmt.Errorf("%w; choose another address with -listen", err)
		}
		return err
	}
	p.node.web.Close()
	if errors.Is(err, cluster.ErrSuperseded) && errors.Is(p.node.Err(), persistence.ErrFenced) {
		return p.node.Err() // the underlying cause of ErrSuperseded
	}
	if errors.Is(err, p.node.Err()) {
		return err
	}
	return errors.Join(err, p.node.Err())
}

// openStorage opens the node's databases, which may take a long time. stopped reports that ctx or a
// signal asked the node to stop in the meantime; nothing is left open in that case.
func (p *process) openStorage(ctx context.Context, name string, drivers []persistence.Driver, signals bool) (stopped bool, err error) {
	if signals { // no actor system exists yet to handle signals
		var release func()
		ctx, release = signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		defer release()
		context.AfterFunc(ctx, release) // lets a second signal terminate the process
	}
	p.storage, err = service.OpenStorage(ctx, name, p.settings.sections(), p.asked, drivers)
	switch {
	case ctx.Err() == nil:
		return false, err
	case err != nil:
		return true, nil
	}
	return true, p.storage.Close()
}

func (p *process) open(ctx context.Context, cl *cluster.Cluster) error {
	for _, warning := range p.asked.Warnings {
		cl.System().Log().Warn().Msg(warning)
	}
	// The runner checks ctx only after setup has returned, but setup may be blocked until the
	// node's context is cancelled. So begin the stop from here.
	defer context.AfterFunc(ctx, func() { cl.System().BeginStop("it was asked to stop during setup") })()
	n, err := Attach(cl, Backend(p.storage.Backend(cl.System())), *p.settings, func(n *Node) error {
		n.stores.CheckDialects(p.storage, n.life)
		return p.setup(n)
	})
	if err == nil && ctx.Err() != nil {
		return nil
	}
	if err == nil {
		if err = p.start(n); err != nil {
			n.web.Close()
		}
	}
	p.openErr = err
	if err != nil {
		return err
	}
	p.node = n
	if p.opened != nil {
		p.opened <- n
	}
	return nil
}

// up is called when the node is Up. It stops the node if the journal has been written by a newer
// cluster than the one that the node joined, because the journal would refuse the node's writes.
func (p *process) up(context.Context, *cluster.Cluster) error {
	if p.node != nil {
		p.storage.CheckStamp(p.node.cluster, p.node.life.Fail)
	}
	return nil
}

// start opens the ports and then joins, so that a node whose port is taken never becomes a member.
func (p *process) start(n *Node) error {
	if err := p.storage.Watch(n.cluster, n.life.Fail); err != nil {
		return err
	}
	certificate.WatchStore(n.System(), "the journal", n.stores.Store())
	if err := n.web.Listen(); err != nil {
		return err
	}
	// Must precede Manage, which serves the discovery's route.
	if err := p.discovery.Release(n.cluster); err != nil {
		return err
	}
	if err := service.Manage(n.cluster, n.settings.sections(), n.web, p.storage, p.asked.TokenSource); err != nil {
		return err
	}
	return service.Join(n.cluster, p.settings.sections())
}
