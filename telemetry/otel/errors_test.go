package oteltroupe_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	oteltroupe "github.com/troupe-go/troupe/telemetry/otel"
	"github.com/troupe-go/troupe/testkit"
)

func TestErrorsOfOpenTelemetryReachTheNodesLogOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logs := testkit.NewLogs(t)
		sys, err := actor.NewSystem("shop", actor.Config{Logger: logs.Logger()})
		require.NoError(t, err)
		handler := oteltroupe.ErrorHandler(sys)
		for range 13 {
			handler.Handle(errors.New("traces export: connection refused"))
			time.Sleep(5 * time.Second)
		}
		require.NoError(t, sys.Stop(t.Context()))
		require.Equal(t, 2, logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: "OpenTelemetry has failed"}))
	})
}
