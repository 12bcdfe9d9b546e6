package troupe

import (
	"cmp"
	"fmt"
	"os"
	"regexp"

	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/management"
)

// aboutListen matches the errors of the management server that concern its address.
var aboutListen = regexp.MustCompile(`Listen|management\.listen`)

// manage starts the node's management API. If Management.Listen is None, it opens no port, but the
// node still answers management requests from other nodes. tokenSource is the result of
// [Settings.tokenSource].
func manage(n *Node, st *storage, tokenSource string) error {
	c := n.settings.Management
	if c.Journal == nil && c.Token != "" && n.backend.Store != nil {
		c.Journal = n.backend.Store
	}
	shown := map[string]any{"http": shownHTTP(n), "store": shownStore(n.settings.Store, st)}
	if err := component.SetService(n.System(), component.Service{Settings: shown, TokenSource: tokenSource}); err != nil {
		return err
	}
	var err error
	if c.Listen == None {
		c.Listen = ""
		if _, err = management.Handler(n.cluster, c); err != nil {
			err = fmt.Errorf("start management: %w", err)
		}
	} else if _, err = management.Start(n.cluster, c); err != nil && aboutListen.MatchString(err.Error()) {
		err = fmt.Errorf("%w (flag -management)", err)
	}
	return setting.NameToken(err, tokenSource)
}

// tokenSource returns the name of the variable TROUPE_TOKEN if the management token comes from
// there, or if there is no token and the variable could supply one. Otherwise it returns "". With
// Options.Loaded, the variable supplies a token only if the program itself has read it.
func (s *Settings) tokenSource(o Options) string {
	if o.Loaded && s.Management.Token == "" || s.Management.Token != setting.Trim(os.Getenv(setting.TokenVariable)) {
		return ""
	}
	return setting.TokenVariable
}

// shownHTTP returns the section http as the management API reports it, with its defaults filled in.
// The limits stay 0 if they aren't set, because an explicit limit counts requests differently.
func shownHTTP(n *Node) HTTPSettings {
	h := n.settings.HTTP
	h.Listen, h.Grace = h.listen(), h.grace()
	if server := concurrent.Load(&n.web.server); server != nil && h.Drain == 0 {
		h.Drain = h.drain(server.IsLocal())
	}
	return h
}

// shownStore returns the section store as the management API reports it: with the databases and the
// owner that are in use, and without credentials.
func shownStore(s StoreSettings, st *storage) StoreSettings {
	s.URL, s.SQL, s.Owner = None, None, cmp.Or(st.owner, None)
	if st.store != nil {
		s.URL = describeStore(st.url)
	}
	if st.separate.driver != nil {
		s.SQL = describeStore(st.separate.at.URL)
	}
	return s
}
