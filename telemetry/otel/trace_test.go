package oteltroupe

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

const parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"

func TestATraceKeepsTheTraceStateEntriesThatFitItsSizeLimit(t *testing.T) {
	long := strings.Repeat("x", 150)
	for title, c := range map[string]struct{ state, want string }{
		"none":              {"", parent},
		"some":              {"a=1,b=2 3", parent + " a=1,b=2 3"},
		"the last is long":  {"a=1,b=" + long + ",c=" + long, parent + " a=1,b=" + long},
		"the first is long": {"a=" + strings.Repeat("x", 250), parent},
	} {
		t.Run(title, func(t *testing.T) {
			state, err := trace.ParseTraceState(c.state)
			require.NoError(t, err)
			sc := trace.SpanContextFromContext(contextOf(parent)).WithTraceState(state)
			got := Trace(trace.ContextWithSpanContext(context.Background(), sc))
			require.Equal(t, c.want, string(got))
			require.Equal(t, got, Trace(contextOf(got)))
		})
	}
	require.Equal(t, wire.TraceMax, traceMax)
	require.Empty(t, Trace(context.Background()))
}

func TestATraceIsSampledOnlyIfItsSampledFlagIsSet(t *testing.T) {
	for text, want := range map[string]bool{
		parent: true, parent + " a=1": true, parent[:53] + "03": true, parent[:53] + "0b": true,
		parent[:53] + "00": false, parent[:53] + "02": false, parent[:54]: false, "": false,
	} {
		require.Equal(t, want, sampled(actor.Trace(text)), text)
	}
}
