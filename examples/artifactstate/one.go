package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/examples/artifactstate/internal/node"
	"github.com/troupe-go/troupe/examples/internal/launch"
)

// runOne runs a single node in this process, and returns the exit code.
func runOne(o options, stdout, stderr io.Writer) int {
	log := logger(o, stdout)
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals(o)...)
	defer stop()
	if o.supervised {
		ctx = launch.Supervised(ctx)
	} else {
		// A second interrupt kills the process.
		context.AfterFunc(ctx, func() { time.AfterFunc(time.Second/2, stop) })
	}
	if err := checkOne(o); err != nil {
		fmt.Fprintln(stderr, "artifactstate:", err)
		return launch.ExitConfig
	}
	wire, err := o.trust.settings()
	if err != nil {
		log.Error("can't start", "error", err)
		return launch.ExitConfig
	}
	config := o.config()
	config.Remote, config.Log = wire, log
	traces, err := startTraces(ctx, o, log)
	if err != nil {
		fmt.Fprintln(stderr, "artifactstate:", err)
		return launch.ExitConfig
	}
	if traces != nil {
		defer stopTraces(traces, log)
		config.Traces = traces
	}
	err = node.Run(ctx, config)
	switch {
	case err == nil:
		log.Info("left")
		return launch.ExitLeft
	case errors.Is(err, node.ErrRemoved):
		log.Error("ended: start a new process to join again", "error", err, "exitCode", launch.ExitDowned)
		return launch.ExitDowned
	}
	fmt.Fprintln(stderr, "artifactstate:", err)
	return launch.ExitConfig
}

// config returns the configuration of a single node, without its keys and its logger.
func (o options) config() node.Config {
	c := node.Config{Role: o.role, Version: version, Listen: o.listen[0], Seeds: o.seeds, AskTimeout: o.askTimeout, Drain: o.drain}
	c.Bootstrap = o.discovery.settings(c.Listen)
	if c.Bootstrap != nil {
		c.Origin = o.discovery.places[0]
	}
	if o.settings.Cluster.Bootstrap != nil {
		c.Bootstrap, c.Origin = o.settings.Cluster.Bootstrap, o.settings.Cluster.Name
	}
	c.Settings = o.settings.Settings
	c.Settings.System.StopBudget = cmp.Or(o.stopBudget, c.Settings.System.StopBudget)
	c.ProofOfDeath = o.proofOfDeath
	if len(o.http) > 0 {
		c.HTTP = o.http[0]
	}
	c.Pod = o.discovery.pod
	c.Dashboard, c.Token = o.dashboard, launch.Token(o.settings.Settings)
	if o.role == roleEntity {
		c.Data, c.TakeOverFrom, c.VerifyReads = o.data, o.takeOverFrom, o.verifyReads
	}
	return c
}

func stopSignals(o options) []os.Signal {
	if o.supervised {
		return []os.Signal{syscall.SIGTERM}
	}
	return []os.Signal{os.Interrupt, syscall.SIGTERM}
}

// checkOne checks that the ports and the data file of a single node are usable.
func checkOne(o options) error {
	errs := []error{launch.CheckListen(o.listen[0], "-listen")}
	if len(o.http) > 0 {
		errs = append(errs, launch.CheckListen(o.http[0], "-http"))
	}
	if o.dashboard != "" {
		errs = append(errs, launch.CheckListen(o.dashboard, "-dashboard"))
	}
	if o.role == roleEntity && !node.IsDatabase(o.data) {
		errs = append(errs, launch.CheckFile(o.data, "-data"))
	}
	return errors.Join(errs...)
}

// logger returns the node's logger. Each line includes the node's name, unless the node runs under
// the launcher, which adds the name itself.
func logger(o options, stdout io.Writer) *slog.Logger {
	level := &slog.HandlerOptions{Level: levels[o.level]}
	log := slog.New(slog.NewTextHandler(stdout, level))
	if o.settings.System.LogJSON {
		log = slog.New(slog.NewJSONHandler(stdout, level))
	}
	if o.supervised {
		return log
	}
	return log.With("node", cmp.Or(o.name, o.role+"@"+o.listen[0]))
}
