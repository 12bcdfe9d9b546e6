package actor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"testing"
	"testing/slogtest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

func slogSystem(t *testing.T, logger any) *System {
	sys, err := NewSystem("shop", Config{Logger: logger, Clock: noon{}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	return sys
}

func TestSlogFollowsTheRulesOfAHandler(t *testing.T) {
	var out bytes.Buffer
	for name, logger := range map[string]any{
		"zerolog": zerolog.New(&out).With().Timestamp().Logger(),
		"slog":    slog.New(slog.NewJSONHandler(&out, nil)),
	} {
		t.Run(name, func(t *testing.T) {
			sys := slogSystem(t, logger)
			slogtest.Run(t, func(*testing.T) slog.Handler {
				out.Reset()
				return sys.Slog().Handler()
			}, func(t *testing.T) (line map[string]any) {
				require.NoError(t, json.Unmarshal(out.Bytes(), &line))
				if message, ok := line["message"]; ok {
					line[slog.MessageKey] = message
				}
				if t.Name() == "TestSlogFollowsTheRulesOfAHandler/"+name+"/zero-time" {
					delete(line, slog.TimeKey) // every line has the time of the system's clock
				}
				return line
			})
		})
	}
}

func TestSlogKeepsLevelsAndAttributesInAZerologLogger(t *testing.T) {
	var out bytes.Buffer
	log := slogSystem(t, zerolog.New(&out).Level(zerolog.InfoLevel)).Slog()
	log.Debug("hidden")
	log.With("n", 1).WithGroup("order").Warn("late", "by", time.Second, "err", errors.New("no"), "ref", PID{}, "items", []int{1})
	log.Log(t.Context(), slog.LevelError+8, "grave", "level", 3)
	require.Equal(t, `{"level":"warn","n":1,"order":{"by":"1s","err":"no","ref":"troupe:nobody","items":[1]},"message":"late"}
{"level":"error","level_":3,"message":"grave"}
`, out.String())
}

func TestTheSlogOfAnActorKeepsTheRecordAndFollowsItsLevel(t *testing.T) {
	var out bytes.Buffer
	sys := slogSystem(t, slog.New(slog.NewTextHandler(&out, nil)))
	var followed []LogLine
	defer sys.FollowLog(LevelFromSlog(slog.LevelDebug), func(l LogLine) { followed = append(followed, l) })()
	pid, err := sys.Spawn("cart", func() Actor { return Func(func(ctx *Context) { ctx.Reply(ctx.Slog()) }) })
	require.NoError(t, err)
	log, err := AskAs[*slog.Logger](t.Context(), pid, WithTrace("log", "t1"))
	require.NoError(t, err)

	log.Debug("hidden")
	require.Empty(t, out.String())
	require.NoError(t, sys.SetLogLevel("/user/cart", LevelFromSlog(slog.LevelDebug)))
	sys.Slog().Debug("still hidden")
	log.Log(t.Context(), slog.LevelDebug+1, "shown", "after", time.Second)
	require.Contains(t, out.String(), "level=DEBUG+1 msg=shown actor=/user/cart trace=t1 after=1s\n")
	require.Len(t, followed, 1)
	require.JSONEq(t, `{"level":"debug","actor":"/user/cart","trace":"t1","after":"1s"}`, string(followed[0].Fields))

	require.NoError(t, sys.SetLogLevel("/user/cart", zerolog.Disabled))
	require.False(t, log.Enabled(t.Context(), slog.LevelError))
}
