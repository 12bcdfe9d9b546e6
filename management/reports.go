package management

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
)

// reporter writes the diagnostics of this node to files.
type reporter struct {
	cl          *cluster.Cluster
	diagnostics diagnosticsHandler
	dir         string
	signal      os.Signal // signal that triggers a diagnostics report, or nil
}

// reportOnFailure registers a shutdown task that writes a diagnostics archive if the node stops for
// a reason other than leaving the cluster gracefully.
func (r reporter) reportOnFailure() error {
	return r.cl.System().OnStop(actor.PhaseActorSystemTerminate, "write diagnostics", func(ctx context.Context) error {
		if why := r.cl.Err(); why == nil || errors.Is(why, cluster.ErrLeft) {
			return nil
		}
		return r.report(ctx)
	})
}

// reportOnSignal starts a goroutine that writes a diagnostics archive whenever the process receives
// r.signal. Signals that arrive during a write are coalesced into one. A shutdown waits for a write
// in progress.
func (r reporter) reportOnSignal() {
	if r.signal == nil {
		return
	}
	sys, caught := r.cl.System(), make(chan os.Signal, 1)
	var end, ended actor.Latch
	signal.Notify(caught, r.signal)
	go func() {
		defer ended.Open()
		defer signal.Stop(caught)
		for {
			select {
			case <-end.Done():
				return
			case <-caught:
				if err := r.report(context.Background()); err != nil {
					sys.Log().Error().Err(err).Msg("a signal asked for diagnostics")
				}
			}
		}
	}()
	if err := sys.OnStop(actor.PhaseActorSystemTerminate, "finish diagnostics", func(ctx context.Context) error {
		end.Open()
		return sys.Wait(ctx, &ended)
	}); err != nil {
		end.Open() // the system is already stopping
	}
}

// report writes a diagnostics archive for this node to a new file in r.dir.
func (r reporter) report(ctx context.Context) error {
	path := filepath.Join(r.dir, folderOf(r.cl.Self().Addr)+"-"+r.diagnostics.archiveName())
	if err := r.reportTo(ctx, path); err != nil {
		return fmt.Errorf("write diagnostics: %w", err)
	}
	r.cl.System().Log().Warn().Str("file", path).Msg("diagnostics are written")
	return nil
}

func (r reporter) reportTo(ctx context.Context, path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	archive := zip.NewWriter(f)
	return errors.Join(r.diagnostics.addNode(ctx, archive, r.cl.Self().Addr), archive.Close(), f.Close())
}
