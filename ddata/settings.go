package ddata

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// compared returns the settings that nodes compare in order to detect differing configurations. The
// formatted values are part of the wire format. To keep them equal across releases, include a new
// field only if it differs from its default.
func (c Config) compared() []membership.Setting {
	var expire []string
	for _, e := range c.Expire {
		expire = append(expire, fmt.Sprintf("{Prefix:%s After:%v KeysMax:%d}", e.Prefix, e.After, e.KeysMax))
	}
	var expireValue []string
	for _, e := range effectiveExpiries(c.Expire) {
		expireValue = append(expireValue, fmt.Sprintf("{Prefix:%#q After:%v KeysMax:%d}", e.Prefix, e.After, e.KeysMax))
	}
	return []membership.Setting{
		{Key: "Durable", Value: summary("%s", c.Durable)},
		{Key: setting.ValueKey("Durable"), Value: summary("%#q", effectivePrefixes(c.Durable))},
		{Key: "Expire", Value: summary("%s", expire)},
		{Key: setting.ValueKey("Expire"), Value: summary("%s", expireValue)},
	}
}

// retentionDigest returns a hash of the settings that determine which records are deleted from a
// store. Nodes compare their hashes, so the calculation must not change between releases.
func (c Config) retentionDigest() uint64 {
	text := fmt.Sprintf("%q %d", effectivePrefixes(c.Durable), c.deletedFor())
	for _, e := range effectiveExpiries(c.Expire) {
		text += fmt.Sprintf(" %q %d %d", e.Prefix, e.After, e.KeysMax)
	}
	return xxhash.Sum64String(text)
}

// effectivePrefixes returns the prefixes sorted, without those that another prefix covers.
func effectivePrefixes(all []string) (kept []string) {
	for _, prefix := range slices.Sorted(slices.Values(all)) {
		if len(kept) == 0 || !strings.HasPrefix(prefix, kept[len(kept)-1]) {
			kept = append(kept, prefix)
		}
	}
	return kept
}

// effectiveExpiries normalises expiry rules for comparison. It drops the rules that an earlier rule
// shadows, and sorts the rest. Sorting loses no information, because among the remaining rules the
// longest matching prefix always applies.
func effectiveExpiries(all []Expiry) (kept []Expiry) {
	for _, e := range all {
		if !slices.ContainsFunc(kept, func(earlier Expiry) bool { return strings.HasPrefix(e.Prefix, earlier.Prefix) }) {
			kept = append(kept, e)
		}
	}
	slices.SortFunc(kept, func(a, b Expiry) int { return strings.Compare(a.Prefix, b.Prefix) })
	return kept
}

// summary formats list. If the result is long, it is truncated and a checksum of the full text is
// appended.
func summary(format string, list []string) string {
	const most = 500 // bytes
	text := fmt.Sprintf(format, list)
	if len(text) > most {
		text = fmt.Sprintf("%s… %08x", strings.ToValidUTF8(text[:most], ""), crc32.ChecksumIEEE([]byte(text)))
	}
	return text
}
