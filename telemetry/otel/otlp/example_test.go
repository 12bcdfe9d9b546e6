package otlp_test

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/config"
	oteltroupe "github.com/troupe-go/troupe/telemetry/otel"
	"github.com/troupe-go/troupe/telemetry/otel/otlp"
)

// settings holds the program's configuration. To enable tracing, add this to the configuration
// file:
//
//	traces: {endpoint: http://collector:4318, sample: 0.01}
type settings struct {
	config.Config
	Traces otlp.Config
}

func Example() {
	var s settings
	if err := config.Load("", &s); err != nil {
		fmt.Println(err)
		return
	}
	provider, err := otlp.Open(context.Background(), s.Traces, "10.0.0.1:2551")
	if err != nil {
		fmt.Println(err)
		return
	}
	if provider != nil {
		defer provider.Shutdown(context.Background()) // sends the last spans
		s.System.Tracer = oteltroupe.NewTracer(provider)
	}
	sys, err := actor.NewSystem("shop", s.System)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(provider != nil, sys.Stop(context.Background()))
	// Output: false <nil>
}
