package service_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/cluster"
)

func TestMustFailsTheStartLikeAReturnedError(t *testing.T) {
	run := func(setup func(*troupe.Node) error) error {
		return troupe.Run(t.Context(), "bank", troupe.Options{Args: anywhere()}, setup)
	}
	for _, cause := range []error{errors.New("no licence"), fmt.Errorf("wrapped: %w", cluster.ErrSuperseded)} {
		returned := run(func(*troupe.Node) error { return cause })
		raised := run(func(*troupe.Node) error {
			require.Equal(t, 7, troupe.Must(7, nil))
			troupe.Must(0, cause)
			return errors.New("setup has continued")
		})
		require.ErrorIs(t, raised, cause)
		require.EqualError(t, raised, returned.Error())
		require.Equal(t, troupe.ExitCode(returned), troupe.ExitCode(raised))
	}
}

func TestMustEndsATaskOfOnUp(t *testing.T) {
	err := troupe.Run(t.Context(), "bank", troupe.Options{Args: anywhere()}, func(n *troupe.Node) error {
		return n.OnUp(func(context.Context) error {
			troupe.MustSucceed(errors.New("no licence"))
			return errors.New("the task has continued")
		})
	})
	require.EqualError(t, err, "task of OnUp: no licence")
}

func TestMustOutsideOfSetupExplainsItsPanic(t *testing.T) {
	require.PanicsWithError(t, "no licence (troupe.Must works only in setup and in tasks of OnUp; elsewhere, check the error)", func() {
		troupe.MustSucceed(errors.New("no licence"))
	})
}
