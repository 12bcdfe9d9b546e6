package persistence

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/wire"
)

// requestKey is the key of the metadata that carries the digest of a request. Handlers pass metadata on
// to other commands, so its value begins with a label of the id for which the digest is meant.
const requestKey = "troupe.request"

// WithRequest returns a context for sending the command that has the given id, so that the entity
// notices if the id is reused for something else. request describes what the caller asks for, without
// anything that may change in a retry, such as a timestamp. The entity stores a digest of it with the
// id, so leave secrets out. If the id arrives again with another request, the ask fails with
// [ErrKeyReused]. Typed routes (package httpapi) call WithRequest themselves.
//
// Two commands are compared only if both were sent with such a context, because only the sender knows
// which of their fields may differ. A deletion erases the digests of earlier commands.
//
// The digest takes 40 bytes of the context's [actor.Metadata], under the key "troupe.request", which a
// gateway must allow for its clients. If the metadata has less free capacity, the returned context is
// already cancelled, with an error that explains this.
func WithRequest(ctx context.Context, id CommandID, request []byte) context.Context {
	if id.Key == "" {
		return ctx
	}
	sum := sha256.Sum256(append(encodeID(id), request...))
	ctx, err := actor.WithMetadata(ctx, requestKey, labelOf(id)+hex.EncodeToString(sum[:8]))
	if err != nil {
		// Sending the command without the digest could confirm a request that never takes effect.
		refused, cancel := context.WithCancelCause(ctx)
		cancel(fmt.Errorf("%w: the digest of the request doesn't fit: %w", ErrInvalid, err))
		return refused
	}
	return ctx
}

// requestOf returns the digest that [WithRequest] has sent for the command with the given id, or 0.
func requestOf(ctx *actor.Context, id CommandID) journals.Request {
	value := actor.MetadataOf(ctx).Get(requestKey)
	if value == "" {
		return 0
	}
	text, isForID := strings.CutPrefix(value, labelOf(id))
	sum, err := hex.DecodeString(text)
	if !isForID || err != nil || len(sum) != 8 {
		return 0
	}
	return journals.Request(cmp.Or(binary.BigEndian.Uint64(sum), 1)) // 0 would mean that there is none
}

// labelOf returns a short hash of id, as text.
func labelOf(id CommandID) string {
	sum := sha256.Sum256(encodeID(id))
	return hex.EncodeToString(sum[:4])
}

func encodeID(id CommandID) []byte {
	return wire.AppendUvarint(wire.AppendString(nil, id.Key), id.Number)
}
