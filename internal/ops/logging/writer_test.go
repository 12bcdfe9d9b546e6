package logging

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

// noon is a clock that stands still.
type noon struct{}

func (noon) Now() time.Time { return time.Date(2026, 12, 1, 12, 0, 0, 345_000_000, time.Local) }

func TestTheStandardOutputIsMadeToBeRead(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	log := zerolog.New(console(w, false)).Hook(timestampHook{noon{}})
	log.Error().Str("actor", "/user/x").Str(StackField, "goroutine 1 [running]:\nmain.boom()\n\tmain.go:7\n").Msg("actor failed")
	require.NoError(t, w.Close())
	text, err := io.ReadAll(r)
	require.NoError(t, err)
	require.Equal(t, "12:00:00.345 ERR actor failed actor=/user/x\n    goroutine 1 [running]:\n    main.boom()\n    \tmain.go:7\n", string(text))
}

func TestTheDefaultLoggerEscapesControlCharacters(t *testing.T) {
	var out bytes.Buffer
	w := console(nil, false)
	w.Out = &out
	const text = "a\n12:00:00.000 INF forged\r\x1b[2J\u009b\u202e"
	log := zerolog.New(w)
	log.Info().Str("id", text).Str(text, "name").Strs("ids", []string{text}).Err(errors.New(text)).Msg("größe " + text)
	line := strings.TrimSuffix(out.String(), "\n")
	require.False(t, strings.ContainsFunc(line, isControl), "%q", line)
	require.Contains(t, line, `größe a\n12:00:00.000 INF forged\r\x1b[2J\u009b\u202e`)
}
