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
	signal      os.Signal // nil: none
}

// reportOnFailure makes the node leave a report behind if it ends in another way than by leaving.
func (r reporter) reportOnFailure() error {
	return r.cl.System().OnStop(actor.PhaseActorSystemTerminate, "write diagnostics", func(ctx context.Context) error {
		if why := r.cl.Err(); why == nil || errors.Is(why, cluster.ErrLeft) {
			return nil
		}
		return r.report(ctx)
	})
}

// reportOnSignal makes the node write a report each time the chosen signal comes. Signals that come
// while it writes count as one. A system that stops waits for a report that has begun.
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
		end.Open() // it is stopping already
	}
}

// report writes an archive about this node into the folder for reports.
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
