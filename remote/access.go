package remote

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/transport"
)

// Class says what another node may do here; see [Access].
type Class uint8

// The classes, from the one with the most permissions to the one with the fewest.
const (
	// Member is one of your own nodes. It may send to and watch every actor.
	Member Class = iota
	// Client is a program that you don't control. It may send to and watch the actors in
	// Access.Exported, and answer asks.
	Client
	// Observer may watch the actors in Access.Exported, and answer asks. It may send
	// nothing else.
	Observer

	classCount = 3
)

// String returns the name of the class.
func (c Class) String() string {
	if c < classCount {
		return [...]string{"member", "client", "observer"}[c]
	}
	return fmt.Sprintf("class %d", uint8(c))
}

// Access assigns classes to other nodes, and says what each class may do here. With the
// zero value every node that is let in is a member, and no other node may stop actors of
// this one, reach them by selections, or start new ones.
//
// The class of a node depends on its certificate (see Certificates) and on the secret
// that it has proved to know. If the two disagree, the class with fewer permissions
// counts.
type Access struct {
	// Default is the class of nodes that no certificate or secret assigns to one. Default
	// Member.
	Default Class
	// Certificates assign classes by the names in certificates; the first match counts.
	// If TLS.Allow is set, it has to allow these nodes too.
	Certificates []CertificateClass
	// ClientSecrets and ObserverSecrets are the secrets of clients and observers, as
	// Config.Secrets are the secrets of members. A client sets its secret as
	// Config.Secrets on its own node. At most two each, and only together with
	// Config.Secrets. See [Remote.SetSecretsOf].
	ClientSecrets, ObserverSecrets []Secret
	// Exported lists the paths of the actors that clients may send to and watch:
	// "/user/api" is one actor, "/user/api/*" are its children, "/user/api/**" is everything
	// below it. Paths outside of /user are possible, and rarely a good idea. At most 64;
	// default none.
	Exported []string
	// Stop lists the classes that may stop the actors that they may send to: by PoisonPill,
	// Kill or StopActor, or by messages of a type registered with codec.PermissionStop.
	// Default none.
	Stop []Class
	// Select lists the classes that may send to selections (actor.System.Select). These
	// reach every actor here, whatever Exported says. Default none.
	Select []Class
	// Spawn lists the classes that may start the actors offered by [Remote.Offer]. Default
	// none.
	Spawn []Class
}

// CertificateClass assigns a class to nodes by a name in their certificates.
type CertificateClass struct {
	// Name is a pattern as in TLS.Allow.
	Name  string
	Class Class
}

// check returns an error that says what is wrong with the settings.
func (a Access) check(secrets int) error {
	if a.Default >= classCount {
		return fmt.Errorf("Default: there is no %v", a.Default)
	}
	for _, c := range a.Certificates {
		if c.Class >= classCount {
			return fmt.Errorf("Certificates: %q as %v: there is no such class", c.Name, c.Class)
		}
		if err := transport.ValidatePattern(c.Name); err != nil {
			return fmt.Errorf("Certificates: %w", err)
		}
	}
	if err := checkPatterns(a.Exported); err != nil {
		return fmt.Errorf("Exported: %w", err)
	}
	for _, s := range [][]Secret{a.ClientSecrets, a.ObserverSecrets} {
		if err := checkSecrets(s); err != nil {
			return err
		}
		if len(s) > 0 && secrets == 0 {
			return errors.New("ClientSecrets or ObserverSecrets without Config.Secrets: members would need none")
		}
	}
	for _, list := range [][]Class{a.Stop, a.Select, a.Spawn} {
		if slices.ContainsFunc(list, func(c Class) bool { return c >= classCount }) {
			return errors.New("Stop, Select or Spawn names a class that doesn't exist")
		}
	}
	return nil
}

// classOf returns the class of a node with that certificate, which may be nil. If the
// node has proved to know a secret, bySecret is the class of the secret.
func (a Access) classOf(certificate *x509.Certificate, proved bool, bySecret Class) Class {
	class, known := a.Default, false
	if certificate != nil && len(a.Certificates) > 0 {
		known = true
		for _, c := range a.Certificates {
			if transport.MatchesName(c.Name, certificate) {
				class = c.Class
				break
			}
		}
	}
	switch {
	case proved && known:
		return max(class, bySecret)
	case proved:
		return bySecret
	}
	return class
}

// denied returns the permissions that a class lacks. The decoder checks them.
func (a Access) denied(class Class) codec.Permission {
	var d codec.Permission
	if class != Member {
		d |= codec.PermissionMember
	}
	for right, granted := range map[codec.Permission][]Class{codec.PermissionStop: a.Stop, codec.PermissionSelect: a.Select, codec.PermissionSpawn: a.Spawn} { //det:ok bits add up in any order
		if !slices.Contains(granted, class) {
			d |= right
		}
	}
	return d
}

// operation is what a node can do with an actor here.
type operation uint8

const (
	opTell operation = iota
	opWatch
	opUnwatch
	opTerminated // an actor of the peer has ended, and one here watches it
	opStop
	operationCount
)

func (o operation) String() string {
	return [...]string{"send to", "watch", "unwatch", "report an end to", "stop"}[o]
}

// pathKind is the part of the actor tree that an actor lives in; permissions depend on it.
type pathKind uint8

const (
	pathExported pathKind = iota // Access.Exported names it
	pathReply                    // it waits for an answer
	pathUser                     // the users' actors
	pathGuardian                 // takes selections and requests to spawn, whose types demand permissions
	pathInternal                 // the runtime's actors, and everything else
	pathKindCount
)

func (kind pathKind) String() string {
	return [...]string{"exported", "reply", "user", "guardian", "internal"}[kind]
}

// The parent of the actors that other nodes have started; see [Remote.Offer].
const (
	spawnedName = "spawned"
	spawnedPath = "/user/" + spawnedName
)

// replyPrefix begins the paths of asks and of other receivers that wait for an answer.
const replyPrefix = "/temp/"

// pathKindOf returns the kind of a path. A path that isn't canonical is internal, so no
// spelling gets around the rules.
func (a Access) pathKindOf(path string) pathKind {
	switch {
	case !strings.HasPrefix(path, "/"), strings.Contains(path, "//"), strings.HasSuffix(path, "/"):
		return pathInternal
	case path == "/user", path == spawnedPath:
		return pathGuardian
	case matchesAny(a.Exported, path):
		return pathExported
	case strings.HasPrefix(path, replyPrefix):
		return pathReply
	case strings.HasPrefix(path, "/user/"):
		return pathUser
	}
	return pathInternal
}

// ruling is one cell of the table of rules.
type ruling uint8

const (
	never ruling = iota
	always
	granted // if the operation's list in Access has the class
)

// rules says what each class may do for each kind of path. Everything else is forbidden.
var rules = [operationCount][pathKindCount][classCount]ruling{
	opTell: {
		pathExported: {Member: always, Client: always, Observer: never},
		pathReply:    {Member: always, Client: always, Observer: always},
		pathUser:     {Member: always},
		pathGuardian: {Member: always, Client: always, Observer: never},
		pathInternal: {Member: always},
	},
	opWatch: {
		pathExported: {Member: always, Client: always, Observer: always},
		pathReply:    {Member: always, Client: always, Observer: always},
		pathUser:     {Member: always},
		pathGuardian: {Member: always},
		pathInternal: {Member: always},
	},
	opUnwatch: {
		pathExported: {Member: always, Client: always, Observer: always},
		pathReply:    {Member: always, Client: always, Observer: always},
		pathUser:     {Member: always, Client: always, Observer: always},
		pathGuardian: {Member: always, Client: always, Observer: always},
		pathInternal: {Member: always, Client: always, Observer: always},
	},
	opTerminated: {
		pathExported: {Member: always, Client: always, Observer: always},
		pathReply:    {Member: always, Client: always, Observer: always},
		pathUser:     {Member: always, Client: always, Observer: always},
		pathGuardian: {Member: always, Client: always, Observer: always},
		pathInternal: {Member: always, Client: always, Observer: always},
	},
	opStop: {
		pathExported: {Member: granted, Client: granted},
		pathUser:     {Member: granted},
	},
}

// permits reports whether a class may do something with the actor at a path.
func (a Access) permits(class Class, op operation, path string) bool {
	if class >= classCount || op >= operationCount {
		return false
	}
	if class == Member && op != opStop {
		return true // all rules allow it, and this runs for every message
	}
	switch rules[op][a.pathKindOf(path)][class] {
	case always:
		return true
	case granted:
		return op == opStop && slices.Contains(a.Stop, class)
	}
	return false
}

// lacking returns the error for an operation that a class may not do with the actor at a
// path. It names the setting of this node that would allow it.
func (a Access) lacking(class Class, op operation, path string) error {
	setting := "that node's Access.Exported would have to name it"
	switch kind := a.pathKindOf(path); {
	case class == Observer && op != opWatch:
		setting = "that node's Access.Default, Access.Certificates or secrets would have to make this one a client or a member"
	case op == opStop && kind != pathExported && kind != pathUser:
		setting = "it belongs to the runtime, and no setting grants that"
	case op == opStop && (kind == pathExported || class == Member):
		setting = "that node's Access.Stop would have to list the class"
	case op == opStop:
		setting = "that node's Access.Exported would have to name it, and Access.Stop to list the class"
	}
	return fmt.Errorf("%w: a node of the class %v may not %v %.100q; %s", codec.ErrDenied, class, op, path, setting)
}

// withSetting adds to the error of a message whose type demands a permission: it names
// the setting of this node that grants the permission.
func withSetting(class Class, err error) error {
	denied, ok := errors.AsType[*codec.DeniedError](err)
	if !ok {
		return err
	}
	var settings []string
	for _, s := range []struct {
		right codec.Permission
		name  string
	}{{codec.PermissionStop, "Stop"}, {codec.PermissionSelect, "Select"}, {codec.PermissionSpawn, "Spawn"}} {
		if denied.Lacking&s.right != 0 {
			settings = append(settings, "Access."+s.name)
		}
	}
	if denied.Lacking&codec.PermissionMember != 0 {
		return fmt.Errorf("%w; that node's Access.Default, Access.Certificates or secrets would have to make this one a member", err)
	}
	return fmt.Errorf("%w; that node's %s would have to list the class %v", err, strings.Join(settings, " and "), class)
}

// operationOf returns what a system message does.
func operationOf(kind byte) (operation, bool) {
	switch kind {
	case wire.SystemWatch:
		return opWatch, true
	case wire.SystemUnwatch:
		return opUnwatch, true
	case wire.SystemTerminated:
		return opTerminated, true
	case wire.SystemStop:
		return opStop, true
	}
	return 0, false
}
