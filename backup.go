package troupe

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/troupe-go/troupe/internal/base/unwrap"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/persistence"
)

// backupDriver is a driver that copies a store while nodes use it.
type backupDriver interface {
	Backup(ctx context.Context, at persistence.Location, dir string) error
}

// backupIndex is a store whose backups can include other stores.
type backupIndex interface {
	IncludeInBackups(ctx context.Context, scope string, journals map[string]persistence.Journal, snapshots map[string]persistence.SnapshotStore) error
}

// incompleteBackup is the error of a backup that was made, but lacks some of the other stores.
type incompleteBackup interface {
	error
	Omitted() []string
}

// backUp carries out the flag -backup.
func backUp(ctx context.Context, name string, asked invocation, drivers []persistence.Driver, signals bool) error {
	driver, at, err := locateStore(name, asked.settings, drivers)
	if err != nil {
		return err
	}
	if driver == nil {
		return errors.New("-backup: this node has no store; pass the -data of the nodes that have one")
	}
	copier, ok := driver.(backupDriver)
	if !ok {
		return fmt.Errorf("-backup: the driver %T makes no backups; use the database's own tool, such as pg_dump for PostgreSQL or nodetool snapshot for Cassandra", driver)
	}
	if url := setting.Trim(asked.settings.Store.SQL); url != "" && url != None && !asked.backupIncomplete {
		return errors.New("-backup doesn't copy the database of -sql; use that database's own tool, and pass -backup-incomplete")
	}
	if signals { // so that an interrupted backup removes its partial copy
		var release func()
		ctx, release = signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		defer release()
	}
	err = copier.Backup(ctx, at, asked.backupDir)
	if _, incomplete := errors.AsType[incompleteBackup](err); !incomplete {
		return err
	}
	if !asked.backupIncomplete {
		return fmt.Errorf("%w; to accept such a backup, pass -backup-incomplete", err)
	}
	fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
	return nil
}

// includeInBackups records the stores of the hosted types in the node's store, because -backup doesn't run setup.
func (n *Node) includeInBackups() error {
	store, ok := n.backend.Store.(backupIndex)
	if !ok {
		return nil
	}
	journals, snapshots := map[string]persistence.Journal{}, map[string]persistence.SnapshotStore{}
	for _, t := range n.hosted {
		journals[t.kind], snapshots[t.kind] = unwrap.Breakers(t.journal), t.snapshots
	}
	roles := slices.Sorted(slices.Values(n.cluster.Config().Roles))
	// A stop during setup is no failure, and the store limits its own waits.
	return store.IncludeInBackups(context.Background(), "roles="+strings.Join(roles, ","), journals, snapshots)
}
