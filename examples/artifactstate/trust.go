package main

import (
	"errors"
	"flag"
	"fmt"

	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
)

// trust configures how the nodes of a cluster authenticate each other. With the zero value, a node
// can only be reached from its own machine.
type trust struct {
	secretFile string
	plaintext  bool
	tlsFiles   string
	file       remote.Config // the section cluster.remote of the -config file and the variables
}

func (t *trust) define(flags *flag.FlagSet) {
	flags.StringVar(&t.secretFile, "secret", "", "file with a secret that all nodes share, to authenticate each other and encrypt their traffic")
	flags.BoolVar(&t.plaintext, "plaintext", false, "with -secret: don't encrypt between nodes that both have this flag")
	flags.StringVar(&t.tlsFiles, "tls", "", "encrypt: PEM files of the node's certificate, its key and the trusted authorities, with commas")
}

// args returns the flags that pass these authentication settings on to a child process.
func (t *trust) args() []string {
	var args []string
	if t.secretFile != "" {
		args = append(args, "-secret", t.secretFile)
	}
	if t.plaintext {
		args = append(args, "-plaintext")
	}
	if t.tlsFiles != "" {
		args = append(args, "-tls", t.tlsFiles)
	}
	return args
}

// settings reads the secret and TLS files that the flags name, and returns the node's remoting
// configuration.
func (t *trust) settings() (remote.Config, error) {
	config := t.file
	config.Plaintext = config.Plaintext || t.plaintext
	if t.plaintext && t.secretFile == "" && len(config.Secrets) == 0 {
		return config, errors.New("-plaintext is for clusters with a -secret: without one anybody could join")
	}
	if t.secretFile != "" {
		secret, err := remote.ReadSecret(t.secretFile)
		if err != nil {
			return config, fmt.Errorf("-secret: %w", err)
		}
		config.Secrets = []remote.Secret{secret}
	}
	if t.tlsFiles != "" {
		files := split(t.tlsFiles)
		if len(files) != 3 {
			return config, fmt.Errorf("-tls names %d files and needs three: certificate, key, authorities", len(files))
		}
		keys, err := transport.LoadKeys(files[0], files[1], files[2])
		if err != nil {
			return config, fmt.Errorf("-tls: %w", err)
		}
		config.Transport, config.Keys = &transport.TCP{TLS: keys.TLS()}, keys
	}
	return config, nil
}
