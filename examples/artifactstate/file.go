package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/examples/artifactstate/internal/node"
	"github.com/troupe-go/troupe/examples/internal/launch"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/remote"
)

// load reads the configuration file, unless file is empty, and the TROUPE_ environment variables into
// o.settings. It returns an error for a setting that can't apply. A setting for which there is a flag
// moves to that flag, unless the command line has given the flag.
func (o *options) load(file string, flags *flag.FlagSet) error {
	if file != "" && o.role == "" {
		return errors.New("-config is for a single node")
	}
	given := map[string]bool{}
	flags.Visit(func(f *flag.Flag) {
		// An empty flag counts as absent, except that an empty -data is an error, and that the
		// launcher's empty -take-over-from means none.
		given[f.Name] = f.Value.String() != "" || f.Name == "data" || f.Name == "take-over-from"
	})
	// An empty store.url usually stems from a missing shell variable. With the default, the node
	// would start without its data.
	var emptyData error
	loader := config.Loader{Empty: func(key, place string) {
		if key == "store.url" && !given["data"] && o.role != roleEndpoint {
			emptyData = fmt.Errorf("%s has no value: name a database or a file, or leave it out to use %s", place, defaultData)
		}
	}}
	if err := loader.Load(file, &o.settings); err != nil {
		return err
	}
	if err := errors.Join(emptyData, o.checkForRole(), o.checkStore(given["data"])); err != nil {
		return err
	}

	s := &o.settings
	c := &s.Cluster
	if len(o.discovery.sources) > 0 || given["seeds"] { // -discover and -seeds override the settings
		c.Bootstrap, c.Seeds = nil, nil
	}
	if c.Bootstrap != nil && c.Name == "" {
		return errors.New("cluster.bootstrap needs cluster.name, which tells the data of this cluster from that of others")
	}
	if s.HTTP.Listen == troupe.None {
		s.HTTP.Listen = "" // the default of an entity node; checkForRole has refused it for the others
	}
	values := map[string]string{
		"listen": cmp.Or(c.Listen, c.Remote.Listen), "seeds": strings.Join(c.Seeds, ","), "http": s.HTTP.Listen, "dashboard": s.Management.Listen,
	}
	if s.HTTP.Drain != 0 {
		values["drain"] = max(s.HTTP.Drain, 0).String() // a negative time means none
	}
	if o.role != roleEndpoint {
		values["data"], values["take-over-from"] = withoutSQLiteScheme(s.Store.URL), s.Store.TakeOverFrom
	}
	for name, value := range values {
		if value != "" && !given[name] {
			if err := flags.Set(name, value); err != nil {
				return err
			}
		}
	}
	o.trust.file = c.Remote
	o.trust.file.Listen = ""
	c.Listen, c.Seeds, c.Remote, s.Management.Listen = "", nil, remote.Config{}, ""
	return nil
}

// checkForRole returns an error for each setting that contradicts the node's role. In the launcher,
// it returns an error for each setting that five nodes can't share.
func (o *options) checkForRole() error {
	s := o.settings
	var errs []error
	if s.Sharding.ProxyOnly || cmp.Or(s.Sharding.Role, roleEntity) != roleEntity {
		errs = append(errs, errors.New("sharding.role and sharding.proxyOnly can't apply, because -node decides which nodes host entities"))
	}
	if o.role == "" {
		return errors.Join(append(errs, launch.CheckShared(s.Settings,
			launch.Unshared{Variable: "TROUPE_HTTP_LISTEN", IsSet: s.HTTP.Listen != "", Why: "each endpoint needs an address of its own"},
			launch.Unshared{Variable: "TROUPE_HTTP_TLS", IsSet: s.HTTP.TLS != nil, Why: "the launcher asks the endpoints for the members without TLS"},
		))...)
	}
	if slices.ContainsFunc(s.Cluster.Roles, func(role string) bool { return role != o.role && (role == roleEntity || role == roleEndpoint) }) {
		errs = append(errs, fmt.Errorf("cluster.roles (TROUPE_CLUSTER_ROLES) contradicts -node %s: a node is either an endpoint or an entity node", o.role))
	}
	if o.role == roleEndpoint && s.HTTP.Listen == troupe.None {
		errs = append(errs, errors.New("http.listen (TROUPE_HTTP_LISTEN) is none, but an endpoint must serve HTTP"))
	}
	return errors.Join(errs...)
}

// checkStore returns an error if the section store can't apply. hasDataFlag indicates that -data
// overrides store.url.
func (o *options) checkStore(hasDataFlag bool) error {
	store := o.settings.Store
	switch {
	case o.role == roleEndpoint:
		// The launcher passes the same environment to all its nodes.
		if !o.supervised && store != (troupe.StoreSettings{}) && store != (troupe.StoreSettings{URL: troupe.None}) {
			return errors.New("the section store and the variables TROUPE_STORE_… are for entity nodes: an endpoint has no store")
		}
	case store.SQL != "" && store.SQL != troupe.None:
		return errors.New("store.sql (TROUPE_STORE_SQL) is set, but this program has no use for a second database")
	case hasDataFlag || store.URL == "" || node.IsDatabase(store.URL):
	case store.URL == troupe.None:
		return errors.New("store.url (TROUPE_STORE_URL) is none, but an entity node needs a store")
	case postgres.Driver{}.Accepts(store.URL) || !sqlite.Driver{}.Accepts(store.URL):
		// The error doesn't quote the value, which may contain a password.
		return errors.New("store.url (TROUPE_STORE_URL) isn't the path of a file; for a database, write it as a URL that begins with postgres:// or cassandra://")
	}
	return nil
}

// withoutSQLiteScheme converts the URL of an SQLite file to its path, as -data expects it. It returns
// other values unchanged.
func withoutSQLiteScheme(url string) string {
	if rest, found := strings.CutPrefix(url, "sqlite:"); found {
		return strings.TrimPrefix(rest, "//")
	}
	return url
}
