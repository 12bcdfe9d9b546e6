package failure_test

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

func TestAPanicBecomesAnErrorWithItsStack(t *testing.T) {
	for title, call := range map[string]func(func() error) error{
		"Panic": func(f func() error) (err error) {
			defer contain.Panic(func(p *actor.PanicError) { err = p })
			return f()
		},
		"PanicAs": func(f func() error) (err error) {
			defer contain.PanicAs(&err)
			return f()
		},
	} {
		require.Same(t, io.EOF, call(func() error { return io.EOF }), title)
		var p *actor.PanicError
		require.ErrorAs(t, call(func() error { panic("broken") }), &p, title)
		require.Equal(t, "broken", p.Value)
		require.Contains(t, string(p.Stack), "contain_test.go")
	}
}
