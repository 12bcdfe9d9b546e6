package troupe

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/config"
)

// Start starts a node inside a program that has its own main function. It is [Run] in the background: Start returns when setup
// has succeeded, the ports are open and the node has begun to join. From then on, asks wait for the node to be Up, and
// [Node.Ready] says when it is. After an error, nothing of the node is left.
//
// ctx limits only the start, so it may be the context of the program's signals. The node runs until [Node.Stop], until an
// operator asks it to leave, or until it fails. [Node.Context] ends in each case; call Stop then, for the result.
//
// Start handles no signal, and neither defines nor reads a flag of the process. The program's flags set the fields of
// Options.Settings, or those of the final settings in Options.Configure. [Node.Adopt] ties the program's HTTP server to the node.
func Start(ctx context.Context, name string, o Options, setup func(n *Node) error) (*Node, error) {
	if setup == nil {
		return nil, errors.New("a node needs a setup function")
	}
	asked, err := load(name, o, config.Loader.Load)
	if err != nil {
		return nil, err
	}
	if asked.backupDir != "" {
		return nil, fmt.Errorf("-backup starts no node: pass these arguments to Run instead of Start; %w", errUsage)
	}
	life, abort := context.WithCancel(context.WithoutCancel(ctx))
	keep := context.AfterFunc(ctx, abort)
	defer keep()
	b, opened := &background{ended: make(chan struct{})}, make(chan *Node, 1)
	p := &process{settings: asked.settings, warnings: asked.warnings, opened: opened, setup: func(n *Node) error {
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

// background is the goroutine on which [Start] runs a node.
type background struct {
	ended chan struct{}
	err   error // the result, as of Run; valid once ended is closed
}

// Stop stops the node in order: the node reports that it isn't ready, drains and ends its HTTP servers, hands over its shards,
// and leaves the cluster. For a node of [Start], Stop also waits until the store is closed, and returns what [Run] would return,
// so [ExitCode] applies. Stop may be called repeatedly, and after the node has ended by itself.
//
// The end of ctx ends only the call, so don't pass the context of the signal that has caused the stop. Settings.System.StopBudget
// limits the stop itself. Inside an actor, a request or a task of [Node.OnUp], Stop would wait for its own caller: call
// BeginStop of [Node.System] there.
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
