package service

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/management"
)

// Manage starts the node's management API. If Management.Listen is "none", it opens no port, but the
// node still answers management requests from other nodes. tokenSource is that of the
// [Invocation].
func Manage(cl *cluster.Cluster, s Settings, web *Web, st *Storage, tokenSource string) error {
	c := s.Management
	if c.Journal == nil && c.Token != "" && st.store != nil {
		c.Journal = st.store
	}
	shown := map[string]any{"http": web.shownSettings(), "store": shownStore(*s.Store, st)}
	if err := component.SetService(cl.System(), component.Service{Settings: shown, TokenSource: tokenSource}); err != nil {
		return err
	}
	var err error
	if c.Listen == none {
		c.Listen = ""
		if _, err = management.Handler(cl, c); err != nil {
			err = fmt.Errorf("start management: %w", err)
		}
	} else if _, err = management.Start(cl, c); err != nil {
		if _, ok := errors.AsType[httpserver.ListenError](err); ok {
			err = fmt.Errorf("%w (flag -management)", err)
		}
	}
	return setting.NameToken(err, tokenSource)
}

// tokenSource returns the name of the variable TROUPE_TOKEN if the management token comes from
// there, or if there is no token and the variable could supply one. Otherwise it returns "". With
// Options.Loaded, the variable supplies a token only if the program itself has read it.
func (s Settings) tokenSource(o Sources) string {
	if o.Loaded && s.Management.Token == "" || s.Management.Token != setting.Trim(os.Getenv(setting.TokenVariable)) {
		return ""
	}
	return setting.TokenVariable
}

// shownSettings returns the section http as the management API reports it, with its defaults filled in.
// The limits stay 0 if they aren't set, because an explicit limit counts requests differently.
func (web *Web) shownSettings() HTTPSettings {
	h := *web.settings
	h.Listen, h.Grace = h.listen(), h.grace()
	if server := concurrent.Load(&web.server); server != nil && h.Drain == 0 {
		h.Drain = h.drain(server.IsLocal())
	}
	return h
}

// shownStore returns the section store as the management API reports it: with the databases and the
// owner that are in use, and without credentials.
func shownStore(s StoreSettings, st *Storage) StoreSettings {
	s.URL, s.SQL, s.Owner = none, none, cmp.Or(st.owner, none)
	if st.store != nil {
		s.URL = describeStore(st.url)
	}
	if st.separate.driver != nil {
		s.SQL = describeStore(st.separate.at.URL)
	}
	return s
}
