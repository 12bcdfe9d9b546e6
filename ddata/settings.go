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

// compared returns the settings that nodes compare. Their texts are a wire format: a new field
// is written only if it differs from its default.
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

// retentionDigest returns a digest of the settings that decide what is removed from a store. Nodes
// compare it, so it must not change.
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

// effectiveExpiries drops the rules that an earlier rule hides. Of the remaining rules the one with
// the longest prefix applies to a key, so their order says nothing, and they are sorted.
func effectiveExpiries(all []Expiry) (kept []Expiry) {
	for _, e := range all {
		if !slices.ContainsFunc(kept, func(earlier Expiry) bool { return strings.HasPrefix(e.Prefix, earlier.Prefix) }) {
			kept = append(kept, e)
		}
	}
	slices.SortFunc(kept, func(a, b Expiry) int { return strings.Compare(a.Prefix, b.Prefix) })
	return kept
}

// summary formats a list. A long text is cut, and ends with a checksum of the whole.
func summary(format string, list []string) string {
	const most = 500 // bytes
	text := fmt.Sprintf(format, list)
	if len(text) > most {
		text = fmt.Sprintf("%s… %08x", strings.ToValidUTF8(text[:most], ""), crc32.ChecksumIEEE([]byte(text)))
	}
	return text
}
