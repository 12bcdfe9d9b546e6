package system

import (
	"context"
	"os"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote"
)

// New starts an actor system that knows the given message types, and logs to standard error from
// the given level on.
func New(cfg actor.Config, level zerolog.Level, messages ...codec.Registration) (*actor.System, error) {
	log := zerolog.New(os.Stderr).Level(level)
	cfg.Logger, cfg.Registry = &log, codec.NewRegistry()
	if err := codec.RegisterAll(cfg.Registry, messages...); err != nil {
		return nil, err
	}
	return actor.NewSystem("bench", cfg)
}

// Remote starts a system with remoting and without logs. Compression is off, because the baselines
// don't compress.
func Remote(cfg actor.Config, messages ...codec.Registration) (*actor.System, *remote.Remote, error) {
	sys, err := New(cfg, zerolog.Disabled, messages...)
	if err != nil {
		return nil, nil, err
	}
	rem, err := remote.Start(sys, remote.Config{CompressFrom: -1})
	return sys, rem, err
}

// Member starts a cluster member on a free loopback port, and waits until it is Up. Without seeds,
// it forms a new cluster.
func Member(cfg cluster.Config, messages ...codec.Registration) (*cluster.Cluster, error) {
	sys, err := New(actor.Config{}, zerolog.ErrorLevel, messages...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), compare.RunTime)
	defer cancel()
	cfg.Listen = "127.0.0.1:0"
	return cluster.Start(ctx, sys, cfg)
}
