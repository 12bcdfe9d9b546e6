package sharding

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/sharding/internal/backup"
	"github.com/troupe-go/troupe/sharding/internal/copier"
)

// Backup describes the copy of one shard's states; see [Config].Backups.
type Backup struct {
	// Status specifies whether the shard has a copy, or why it has none.
	Status BackupStatus
	// Holder is the host that keeps the copy. It is zero unless Status is [BackupHeld].
	Holder membership.Node
}

// BackupStatus specifies whether a shard has a copy, or why it has none. The values also appear in
// the metrics and in the management API.
type BackupStatus string

const (
	// BackupHeld means that another host has confirmed the copy.
	BackupHeld BackupStatus = "held"
	// BackupPending means that the shard is starting or moving, or that its copy is on the way to a
	// new holder. This normally ends within seconds, unless a host doesn't answer.
	BackupPending BackupStatus = "pending"
	// BackupNoOtherHost means that the type has no other host that is Up and isn't leaving. The
	// entities answer without a copy.
	BackupNoOtherHost BackupStatus = "no other host"
	// BackupMixedHosts means that some host runs the type without [Config].Backups, as during the
	// rolling update that adds the setting. The entities answer without a copy.
	BackupMixedHosts BackupStatus = "mixed hosts"
	// BackupHostsFull means that no other host has enough free memory for the copy. Answers that
	// wait for the copy fail.
	BackupHostsFull BackupStatus = "hosts full"
)

// copyOf describes the copy of a shard that this node hosts under the given epoch.
func copyOf(c *copier.Copier, shard uint32, epoch actor.Epoch) shardCopy {
	protection, holder := c.Protection(backup.Grant{Shard: shard, Epoch: epoch})
	return shardCopy{protection, holder}
}

func (c shardCopy) describe() Backup {
	switch c.Protection {
	case backup.Protected:
		return Backup{Status: BackupHeld, Holder: c.Holder}
	case backup.NoOtherHost:
		return Backup{Status: BackupNoOtherHost}
	case backup.MixedHosts:
		return Backup{Status: BackupMixedHosts}
	case backup.HostsFull:
		return Backup{Status: BackupHostsFull}
	}
	return Backup{Status: BackupPending}
}

// backupsOf returns the backups of the given shards according to c, the answer of their host. A
// shard that c doesn't list is moving to or from that host.
func backupsOf(shards []int, c counts) []Backup {
	if !c.hasBackups() {
		return slices.Repeat([]Backup{{Status: BackupMixedHosts}}, len(shards))
	}
	copies := map[int]shardCopy{}
	for i, shard := range c.Shards {
		copies[int(shard)] = c.Copies[i]
	}
	all := make([]Backup, len(shards))
	for i, shard := range shards {
		all[i] = copies[shard].describe()
	}
	return all
}
