package testkit

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/textfile"
)

// recorded is a fake test whose failures don't fail the real test.
type recorded struct {
	testing.TB
	said   string
	failed bool
}

func (r *recorded) Helper()                      {}
func (r *recorded) Logf(f string, args ...any)   { r.said += fmt.Sprintf(f, args...) }
func (r *recorded) Errorf(f string, args ...any) { r.failed = true; r.Logf(f, args...) }
func (r *recorded) Fatalf(f string, args ...any) { r.Errorf(f, args...); panic(r) }
func (r *recorded) run(f func()) (ended *recorded) {
	defer func() {
		if v := recover(); v != nil && v != any(r) {
			panic(v)
		}
	}()
	f()
	return r
}

type orderOld struct {
	ID   int
	Note string
}

type orderNew struct {
	ID    string
	Lines []string
}

func TestSchemaShowsWhatHasChanged(t *testing.T) {
	file := filepath.Join(t.TempDir(), "testdata", "messages.schema")
	old, young := codec.NewRegistry(), codec.NewRegistry()
	require.NoError(t, codec.Register[orderOld](old, "order.v1"))
	require.NoError(t, codec.Register[orderNew](young, "order.v1"))

	r := &recorded{TB: t}
	r.run(func() { schemaFile(r, old, file, false) })
	require.True(t, r.failed)
	require.Contains(t, r.said, "-schema.update")

	r = &recorded{TB: t}
	r.run(func() { schemaFile(r, old, file, true) })
	require.False(t, r.failed, r.said)
	r.run(func() { schemaFile(r, old, file, false) })
	require.False(t, r.failed, r.said)

	r.run(func() { schemaFile(r, young, file, false) })
	require.True(t, r.failed)
	require.Contains(t, r.said, "! order.v1: ID: string, was int")
	require.Contains(t, r.said, "+ order.v1: Lines: new, slice")
	require.Contains(t, r.said, "- order.v1: Note: gone")

	r = &recorded{TB: t}
	r.run(func() { schemaFile(r, young, file, true) })
	require.False(t, r.failed)
	require.Contains(t, r.said, "! order.v1: ID")
	r = &recorded{TB: t}
	r.run(func() { schemaFile(r, young, file, false) })
	require.False(t, r.failed, r.said)
}

func TestSchemaIgnoresTroupesOwnTypes(t *testing.T) {
	before, after := codec.NewRegistry(), codec.NewRegistry()
	require.NoError(t, codec.Register[orderOld](before, "order.v1"))
	require.NoError(t, codec.Register[orderNew](before, "troupe.Removed.v1"))
	require.NoError(t, codec.Register[orderOld](after, "order.v1"))
	require.NoError(t, codec.Register[orderNew](after, "troupe.Added.v1"))
	file := filepath.Join(t.TempDir(), "messages.schema")
	writeSchema(t, file, before.Schema()) // with all types, as release 0.3 writes the file

	r := &recorded{TB: t}
	r.run(func() { schemaFile(r, after, file, false) })
	require.False(t, r.failed, r.said)
}

func TestASchemaIsReadInEachEncoding(t *testing.T) {
	reg, file := codec.NewRegistry(), filepath.Join(t.TempDir(), "schema.txt")
	require.NoError(t, codec.Register[orderOld](reg, "shop.Order"))
	schemaFile(t, reg, file, true)
	textfile.InEachEncoding(t, func(t *testing.T) { schemaFile(t, reg, file, false) }, file)
}
