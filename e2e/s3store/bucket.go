package s3store

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json/v2"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-go/troupe/sharding"
)

// Bucket keeps each state in one object, whose ETag is the version. It needs the permissions s3:GetObject,
// s3:PutObject and s3:ListBucket. Without the last, S3 reports a missing object as "access denied".
type Bucket[S any] struct {
	client       *minio.Core
	name, prefix string
}

// NewBucket returns the store for one entity type. Give each type its own prefix, such as "players/".
func NewBucket[S any](endpoint string, options minio.Options, name, prefix string) (Bucket[S], error) {
	// Only one attempt. If the client repeated a save whose response was lost, that save would conflict with itself.
	options.MaxRetries = 1
	client, err := minio.NewCore(endpoint, &options)
	return Bucket[S]{client, name, prefix}, err
}

type object[S any] struct {
	State *S     // nil after a deletion
	Nonce string // an ETag is usually a hash of the content, so equal states would otherwise share a version
}

// key encodes the id, because servers and proxies treat characters such as "/" and ".." specially.
func (b Bucket[S]) key(id string) string {
	return b.prefix + base64.RawURLEncoding.EncodeToString([]byte(id))
}

// Load returns the state and its version.
func (b Bucket[S]) Load(ctx context.Context, id string) (*S, string, error) {
	body, info, _, err := b.client.GetObject(ctx, b.name, b.key(id), minio.GetObjectOptions{})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil, "", nil
	} else if err != nil {
		return nil, "", err
	}
	defer body.Close()
	var o object[S]
	err = json.UnmarshalRead(body, &o)
	return o.State, info.ETag, err
}

// Save replaces the given version.
func (b Bucket[S]) Save(ctx context.Context, id string, state *S, version string) (string, error) {
	data, err := json.Marshal(object[S]{state, rand.Text()})
	if err != nil {
		return "", err
	}
	options := minio.PutObjectOptions{ContentType: "application/json"}
	if version == "" {
		options.SetMatchETagExcept("*") // If-None-Match
	} else {
		options.SetMatchETag(version) // If-Match
	}
	info, err := b.client.PutObject(ctx, b.name, b.key(id), bytes.NewReader(data), int64(len(data)), "", "", options)
	// S3 answers 412 if it has another version, and 404 if it has none. Its 409 only means that two writes
	// have overlapped, so that remains an ordinary error, after which Troupe repeats the save.
	if code := minio.ToErrorResponse(err).Code; code == minio.PreconditionFailed || code == minio.NoSuchKey {
		return "", sharding.ErrConflict
	}
	return info.ETag, err
}
