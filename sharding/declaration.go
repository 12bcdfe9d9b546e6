package sharding

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// declaration returns the settings that nodes compare with each other. Its strings are sent to
// other nodes, so they must not change.
func (c settings) declaration(margin time.Duration) clusteraccess.Declaration {
	d := clusteraccess.Declaration{
		Kind: "sharding", Name: c.Name, Role: c.Role, Everywhere: true, Proxy: c.ProxyOnly,
		Must: []membership.Setting{{Key: "Shards", Value: strconv.Itoa(c.shards())}},
		Should: []membership.Setting{
			{Key: "RemovalMargin", Value: margin.String()}, {Key: "HandOffTimeout", Value: c.HandOffTimeout.String()},
			{Key: "Leases", Value: strconv.FormatBool(c.Leases != nil)}, {Key: "LeasePerShard", Value: strconv.FormatBool(c.LeasePerShard)},
		},
	}
	if c.LeaseFailover { // compatible with nodes that have leases and nodes that don't
		d.Should = slices.DeleteFunc(d.Should, func(s membership.Setting) bool { return s.Key == "Leases" })
	}
	return d
}

// sampleIDs returns typical entity ids, on which nodes compare the results of their ShardOf
// functions. The list must not change, or nodes of different releases would report a mismatch.
func sampleIDs() (ids []string) {
	for _, form := range []string{
		"%[1]d", "%[2]s", "%[2]s%[1]d", "%[2]s-%[1]d", "%[2]s_%[1]d", "%[2]s:%[1]d", "%[2]s/%[1]d", "%[2]s|%[1]d", "%[2]s.%[1]d", "%[1]d/%[2]s",
		"%[1]d-%[1]d", "%[2]s-%[1]d/item-%[1]d", "%[2]s@example.com", "%08[1]x-7d44-4c1b-9f3e-%012[1]x",
	} {
		for i, word := range []string{"a", "user", "tenant", "Order", "zz"} {
			ids = append(ids, fmt.Sprintf(form, 1+i*i*i*977, word))
		}
	}
	return ids
}

// shardOfFingerprint returns a fingerprint of the shards that h computes for the sample ids, so
// that nodes can detect differing ShardOf functions. An id that the function rejects is recorded
// with a reserved shard number.
func shardOfFingerprint(h *host.Host, shards int) string {
	var results []byte
	isDefault := true
	for _, id := range sampleIDs() {
		shard, err := h.IsolatedShardOf(id)
		if err != nil {
			shard = maxShards
		}
		isDefault = isDefault && shard == host.HashShard(id, shards)
		results = binary.BigEndian.AppendUint32(results, shard)
	}
	if isDefault {
		return "the default hash"
	}
	return fmt.Sprintf("function %016x", xxhash.Sum64(results))
}
