package httpapi

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestASampledLoggerWritesOneLineInEachInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		log := Sampled(slog.New(slog.NewTextHandler(&out, nil)), time.Second)
		for range 25 {
			log.Warn("no answer")
			time.Sleep(100 * time.Millisecond)
		}
		require.Equal(t, 3, strings.Count(out.String(), "no answer"))
	})
}
