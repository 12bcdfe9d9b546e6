package gateway

import (
	"slices"

	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/wire"
)

// noteMetadata stores the encoded metadata text for the client's next message. It keeps only the
// keys listed in Config.Metadata, and discards metadata that is too large.
func (s *session) noteMetadata(text string) {
	s.metadata = ""
	if len(text) > wire.MetadataMax {
		return
	}
	allowed := wire.Metadata(text).Filter(func(key string) bool { return slices.Contains(s.gateway.cfg.Metadata, key) })
	if len(allowed) <= wire.MetadataMax { // encoding may have lengthened the values
		s.metadata = allowed
	}
}

// carried returns the trace context and metadata to attach to the message in f. An oversized trace
// context is omitted.
func (s *session) carried(f core.Frame) wire.Carried {
	if len(f.Text) > wire.TraceMax {
		return wire.Carried{Metadata: s.metadata}
	}
	return wire.Carried{Trace: f.Text, Metadata: s.metadata}
}
