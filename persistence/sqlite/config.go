package sqlite

import (
	"cmp"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"
)

// Durability specifies which failures an acknowledged write survives.
type Durability uint8

const (
	// PowerLoss: an acknowledged write survives a kill -9, a crash of the operating system
	// and a loss of power, if the disk honours syncs. Every commit waits for one disk sync
	// (synchronous=FULL).
	PowerLoss Durability = iota
	// ProcessCrash: an acknowledged write survives a kill -9 and any other end of the
	// process. If the operating system crashes or the power fails, the last writes may be
	// lost, but the file stays intact and no write is kept without all earlier ones
	// (synchronous=NORMAL).
	ProcessCrash
)

// String returns the name of the constant.
func (d Durability) String() string {
	switch d {
	case PowerLoss:
		return "PowerLoss"
	case ProcessCrash:
		return "ProcessCrash"
	}
	return fmt.Sprintf("Durability(%d)", uint8(d))
}

// Config configures a [Store]. The zero value is fit for production.
type Config struct {
	// Durability specifies which failures an acknowledged write survives. Default PowerLoss.
	// ProcessCrash makes commits several times faster on most disks. The gain is largest with few
	// concurrent writers, because many writers share their commits anyway.
	Durability Durability
	// BusyTimeout is how long a write waits while another process writes. After that the
	// call fails with persistence.ErrUnavailable. Default 5 s. With a higher value, a stuck
	// process holds up the others for longer; with a lower one, a burst of writes by one
	// process makes those of the others fail. The context of a call can end its wait
	// sooner.
	BusyTimeout time.Duration
	// QueueMax is how many writes may wait for the writer. When the queue is full, callers block
	// until it has free capacity or their context is done. Default 4096. With a higher value,
	// waiting events use more memory; with a lower one, callers block sooner.
	QueueMax int
	// BatchMax is the largest number of writes in one transaction. Default 512. A higher
	// value raises throughput a little, and also how long other processes are locked out; 1
	// gives every write its own transaction.
	BatchMax int
	// Readers is the number of connections that read. Default 4. With more, more recoveries
	// run in parallel, for about 2 MiB of memory each; with fewer, they queue.
	Readers int
	// Owner identifies the cluster that the file belongs to. Choose a string that is unique to the
	// cluster and stays the same across restarts, such as the cluster's name plus the address of
	// its first seed node. The file records the first owner that opens it; from then on, no other
	// owner can open it or write to it. Default empty: the caller names no owner, may read every
	// file and may write to files without an owner.
	Owner string
	// TakeOverFrom names the file's previous owner, and permits Open to transfer the file to Owner.
	// Default empty: none. Running processes of the previous owner fail at their next write. The
	// setting has no effect if the file already belongs to Owner or to a third owner, so it can
	// stay set.
	TakeOverFrom string
	// Repair opens the file for repairs (package persistence/repair). Open then fails if the file
	// is already open, in this process or another. An empty Owner means the file's current owner.
	// Default false: other processes may use the file, and Store.SetHead is refused.
	Repair bool
	// OnChange is called with the error when the store begins to fail, and with nil when it
	// works again, at most twice a second. It may be nil. The writer waits for it, so it
	// must be quick and must not use the store.
	OnChange func(err error)
}

// maxOwner is the maximum length of Config.Owner in bytes.
const maxOwner = 1024

// maxBatchBytes limits the payloads of one transaction, so that the lock is held only
// briefly and the write-ahead log stays small. A single write may exceed it.
const maxBatchBytes = 8 << 20

func (c Config) busyTimeout() time.Duration { return cmp.Or(c.BusyTimeout, 5*time.Second) }
func (c Config) queueMax() int              { return cmp.Or(c.QueueMax, 4096) }
func (c Config) batchMax() int              { return cmp.Or(c.BatchMax, 512) }
func (c Config) readers() int               { return cmp.Or(c.Readers, 4) }

// Validate returns an error for the first field that is out of range.
func (c Config) Validate() error {
	switch {
	case c.Durability > ProcessCrash:
		return fmt.Errorf("Durability is %v; choose PowerLoss or ProcessCrash", c.Durability)
	case c.BusyTimeout < 0:
		return fmt.Errorf("BusyTimeout is %v; it can't be negative", c.BusyTimeout)
	case c.QueueMax < 0 || c.QueueMax > 1<<20:
		return fmt.Errorf("QueueMax is %d; choose 1 to %d, or 0 for the default", c.QueueMax, 1<<20)
	case c.BatchMax < 0 || c.BatchMax > 1<<16:
		return fmt.Errorf("BatchMax is %d; choose 1 to %d, or 0 for the default", c.BatchMax, 1<<16)
	case c.Readers < 0 || c.Readers > 1024:
		return fmt.Errorf("Readers is %d; choose 1 to 1024, or 0 for the default", c.Readers)
	case len(c.Owner) > maxOwner || !utf8.ValidString(c.Owner):
		return fmt.Errorf("Owner has %d bytes; choose a text of at most %d", len(c.Owner), maxOwner)
	case c.TakeOverFrom != "" && c.Owner == "":
		return errors.New("TakeOverFrom is set without Owner; say who takes the file over")
	}
	return nil
}
