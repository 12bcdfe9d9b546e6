package troupe

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/troupe-go/troupe/persistence"
)

// backupDriver is a driver that copies a store while nodes use it.
type backupDriver interface {
	Backup(ctx context.Context, at persistence.Location, dir string) error
}

// backUp carries out the flag -backup.
func backUp(ctx context.Context, name string, s *Settings, drivers []persistence.Driver, dir string, signals bool) error {
	driver, at, err := locateStore(name, s, drivers)
	if err != nil {
		return err
	}
	if driver == nil {
		return errors.New("-backup: this node has no store; pass the -data of the nodes that have one")
	}
	copier, ok := driver.(backupDriver)
	if !ok {
		return fmt.Errorf("-backup: the driver %T makes no backups; use the database's own tool, such as pg_dump", driver)
	}
	if signals { // so that an interrupted backup removes its partial copy
		var release func()
		ctx, release = signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		defer release()
	}
	return copier.Backup(ctx, at, dir)
}
