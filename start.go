package troupe

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/service"
)

// Start starts a node inside a program that has its own main function. It is like [Run], but runs
// the node in the background. Start returns when setup has succeeded, the ports are open and the
// node has begun to join. Asks then wait until the node is Up; use [Node.Ready] to check for that.
// If Start fails, all of the node's resources have been released.
//
// ctx applies only to the start, so it may be a context that the program's signals cancel. The node
// runs until [Node.Stop] is called, an operator asks it to leave, or it fails. [Node.Context] is
// cancelled in each case; call Stop then to obtain the result.
//
// Start handles no signals, and neither defines nor reads the flags of the process. To apply the
// program's own flags, set the fields of Options.Settings, or change the final settings in
// Options.Configure. Use [Node.Adopt] to include the program's HTTP server in the node's shutdown.
func Start(ctx context.Context, name string, o Options, setup func(n *Node) error) (*Node, error) {
	if setup == nil {
		return nil, errors.New("a node needs a setup function")
	}
	s, from := o.sources(name)
	asked, err := from.Load()
	if err != nil {
		return nil, err
	}
	if asked.BackupDir != "" {
		return nil, fmt.Errorf("-backup starts no node: pass these arguments to Run instead of Start; %w", service.ErrUsage)
	}
	if asked.PrintsOpenAPI {
		return nil, fmt.Errorf("-openapi starts no node: pass these arguments to Run instead of Start; %w", service.ErrUsage)
	}
	// ctx may abort the start, but must not stop a node that has started. Calling keep detaches the
	// node from ctx, and returns false if it is too late for that.
	life, abort := context.WithCancel(context.WithoutCancel(ctx))
	keep := context.AfterFunc(ctx, abort)
	defer keep()
	b, opened := &background{ended: make(chan struct{})}, make(chan *Node, 1)
	p := &process{settings: s.clone(), asked: asked, opened: opened, setup: func(n *Node) error {
		n.background = b
		return setup(n)
	}}
	go func() {
		defer close(b.ended)
		defer abort()
		b.err = p.run(life, name, o, false)
	}()
	select {
	case n := <-opened:
		if keep() && ctx.Err() == nil {
			return n, nil
		}
		abort()
		<-b.ended
	case <-b.ended:
	}
	switch {
	case b.err != nil:
		return nil, b.err
	case ctx.Err() != nil:
		return nil, fmt.Errorf("start node: %w", context.Cause(ctx))
	}
	return nil, errors.New("start node: the node was stopped before it had started")
}

// background tracks the goroutine on which [Start] runs a node.
type background struct {
	ended chan struct{}
	err   error // the error that Run would return; valid once ended is closed
}

// Stop stops the node gracefully: the node reports that it isn't ready, drains and shuts down its
// HTTP servers, hands off its shards, and leaves the cluster. If [Start] created the node, Stop
// also waits until the store is closed, and returns the error that [Run] would return, which can be
// passed to [ExitCode]. Stop may be called repeatedly, and after the node has stopped by itself.
//
// If ctx is done, Stop returns early while the node continues to stop, so don't pass the context
// that the stop signal has already cancelled. Settings.System.StopBudget limits the stop itself.
// Don't call Stop from an actor, an HTTP handler or a [Node.OnUp] task, where it would wait for its
// own caller; call BeginStop on [Node.System] instead.
func (n *Node) Stop(ctx context.Context) error {
	err := n.System().Stop(ctx)
	b := n.background
	if b == nil {
		return errors.Join(err, n.Err())
	}
	select {
	case <-b.ended:
	case <-ctx.Done():
	}
	select {
	case <-b.ended:
		return b.err
	default:
		return fmt.Errorf("node %v is still stopping: %w", n.cluster.Self(), context.Cause(ctx))
	}
}
