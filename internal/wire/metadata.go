package wire

import (
	"fmt"
	"iter"
	"strconv"
	"strings"
)

// MetadataMax is the maximum size of [Metadata] in bytes. Together with a trace and a timeout, it
// fits into the 1 KiB of optional fields that all releases accept in a message.
const MetadataMax = 512

// Metadata is a list of keys and values in the format of a W3C Baggage header, such as
// "tenant=acme,user=J%C3%BCrgen".
type Metadata string

// All yields the keys and their decoded values. It skips malformed entries.
func (m Metadata) All() iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		for entry := range strings.SplitSeq(string(m), ",") {
			key, encoded, found := strings.Cut(entry, "=")
			value, valid := percentDecoded(encoded)
			if found && valid && IsMetadataKey(key) && !yield(key, value) {
				return
			}
		}
	}
}

// percentDecoded decodes the %XX escapes in text. valid is false if an escape is malformed.
func percentDecoded(text string) (_ string, valid bool) {
	var decoded []byte
	for {
		plain, rest, escaped := strings.Cut(text, "%")
		if !escaped && decoded == nil {
			return plain, true
		}
		decoded = append(decoded, plain...)
		if !escaped {
			return string(decoded), true
		}
		c, err := strconv.ParseUint(rest[:min(len(rest), 2)], 16, 8)
		if err != nil || len(rest) < 2 {
			return "", false
		}
		decoded, text = append(decoded, byte(c)), rest[2:]
	}
}

// Get returns the value of a key, or "".
func (m Metadata) Get(key string) string {
	for k, value := range m.All() {
		if k == key {
			return value
		}
	}
	return ""
}

// Filter returns the entries of m for whose keys keep returns true.
func (m Metadata) Filter(keep func(key string) bool) (kept Metadata) {
	for key, value := range m.All() {
		if keep(key) {
			kept = kept.append(key, value)
		}
	}
	return kept
}

// With returns a copy of m in which key is set to value. It fails if key is invalid, or if the
// result would exceed MetadataMax.
func (m Metadata) With(key, value string) (Metadata, error) {
	if err := CheckMetadataKey(key); err != nil {
		return m, err
	}
	others := m.Filter(func(k string) bool { return k != key })
	all := others.append(key, value)
	if len(all) > MetadataMax {
		return m, fmt.Errorf("with the key %.40q the metadata takes %d bytes, and %d are allowed: pass an id, and put the rest into the message", key, len(all), MetadataMax)
	}
	return all, nil
}

func (m Metadata) append(key, value string) Metadata {
	b := []byte(m)
	if len(b) > 0 {
		b = append(b, ',')
	}
	b = append(append(b, key...), '=')
	for _, c := range []byte(value) {
		if c <= ' ' || c > '~' || strings.IndexByte(`",;\%`, c) >= 0 {
			b = fmt.Appendf(b, "%%%02X", c)
		} else {
			b = append(b, c)
		}
	}
	return Metadata(b)
}

// IsMetadataKey reports whether key is a valid metadata key, which means an HTTP token.
func IsMetadataKey(key string) bool {
	isForbidden := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r) }
	return key != "" && !strings.ContainsFunc(key, isForbidden)
}

// CheckMetadataKey returns an error, worded for users, unless key is a valid metadata key.
func CheckMetadataKey(key string) error {
	if !IsMetadataKey(key) {
		return fmt.Errorf("%.40q can't be a key of metadata: use ASCII letters, digits, dots, hyphens and underscores", key)
	}
	return nil
}
