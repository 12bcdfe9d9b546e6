package s3store_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/s3store"
	"github.com/troupe-go/troupe/internal/testing/servertest"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/shardingtest"
)

type Cart struct {
	Note    string
	Items   map[string]int64
	Picture []byte
	Changed time.Time
}

// newCart returns the states for the conformance kit, with values that a database may refuse or round.
func newCart(n int) *Cart {
	return &Cart{
		Note:    fmt.Sprint("é \"<'\\\x00 ", n),
		Items:   map[string]int64{fmt.Sprint("item ", n): 1<<62 + int64(n)},
		Picture: []byte{0, 0xff, byte(n)},
		Changed: time.Unix(1_800_000_000, int64(n)),
	}
}

func optionsFor(server servertest.S3) minio.Options {
	return minio.Options{Creds: credentials.NewStaticV4(server.AccessKey, server.SecretKey, ""), Region: "us-east-1"}
}

// openBucket returns a store with a new prefix in the bucket "states".
func openBucket(t testing.TB, server servertest.S3) sharding.StateStore[Cart] {
	bucket, err := s3store.NewBucket[Cart](server.Addr, optionsFor(server), "states", rand.Text()+"/")
	require.NoError(t, err)
	return bucket
}

func TestBucketOnSeaweedFS(t *testing.T) {
	server := servertest.SeaweedFS(t)
	t.Run("a missing bucket is not a missing state", func(t *testing.T) {
		_, _, err := openBucket(t, server).Load(t.Context(), "ada")
		require.Equal(t, minio.NoSuchBucket, minio.ToErrorResponse(err).Code)
	})
	client, err := minio.New(server.Addr, new(optionsFor(server)))
	require.NoError(t, err)
	require.NoError(t, client.MakeBucket(t.Context(), "states", minio.MakeBucketOptions{}))

	shardingtest.StateStore(t, func(t testing.TB) sharding.StateStore[Cart] { return openBucket(t, server) }, newCart)
}

// fakeBucket returns a store whose requests go to respond, and their count.
func fakeBucket(t *testing.T, respond func(http.ResponseWriter)) (sharding.StateStore[Cart], *atomic.Int32) {
	requests := new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		_, _ = io.Copy(io.Discard, r.Body)
		respond(w)
	}))
	t.Cleanup(server.Close)
	return openBucket(t, servertest.S3{Addr: server.Listener.Addr().String(), AccessKey: "test", SecretKey: "test"}), requests
}

// SeaweedFS doesn't send all the errors that Amazon documents for conditional writes:
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-writes.html
func TestBucketInterpretsTheErrorsOfS3(t *testing.T) {
	for _, c := range []struct {
		status            int
		code              string
		conflict, missing bool
	}{
		{status: 412, code: "PreconditionFailed", conflict: true},
		{status: 404, code: "NoSuchKey", conflict: true, missing: true},
		{status: 409, code: "ConditionalRequestConflict"},
		{status: 404, code: "NoSuchBucket"},
		{status: 403, code: "AccessDenied"},
		{status: 500, code: "InternalError"},
		{status: 503, code: "SlowDown"},
	} {
		t.Run(c.code, func(t *testing.T) {
			bucket, requests := fakeBucket(t, func(w http.ResponseWriter) {
				w.WriteHeader(c.status)
				fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", c.code)
			})
			_, err := bucket.Save(t.Context(), "ada", newCart(1), "etag")
			require.Error(t, err)
			require.Equal(t, c.conflict, errors.Is(err, sharding.ErrConflict), err)
			require.EqualValues(t, 1, requests.Load(), "only Troupe may repeat a save")

			_, _, err = bucket.Load(t.Context(), "ada")
			require.Equal(t, c.missing, err == nil, err)
		})
	}
}

// A repeated request would find the object that the first one has written, and report a conflict. Troupe
// would then believe that the save has had no effect.
func TestBucketDoesNotRepeatASaveWhoseResponseIsLost(t *testing.T) {
	bucket, requests := fakeBucket(t, func(http.ResponseWriter) { panic(http.ErrAbortHandler) })
	_, err := bucket.Save(t.Context(), "ada", newCart(1), "")
	require.Error(t, err)
	require.NotErrorIs(t, err, sharding.ErrConflict)
	require.EqualValues(t, 1, requests.Load())
}
