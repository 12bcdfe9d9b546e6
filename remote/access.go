package remote

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/ops/certname"
	"github.com/troupe-go/troupe/internal/wire"
)

// Class is the access level of a peer. It determines what the peer may do on this node; see
// [Access].
type Class uint8

// The classes, from the one with the most permissions to the one with the fewest.
const (
	// Member is the class for your own nodes. They may send to and watch every actor.
	Member Class = iota
	// Client is the class for programs that you don't control. They may send to and watch the
	// actors in Access.Exported, and answer asks.
	Client
	// Observer is the class for peers that may only watch the actors in Access.Exported and answer
	// asks.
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

// Access assigns a [Class] to each peer, and specifies what each class may do on this node. With
// the zero value, every peer that completes the handshake has the class Member, and no peer may
// stop this node's actors, send to them through selections, or spawn new ones.
//
// A peer's class depends on its certificate (see Certificates) and on the secret with which it
// authenticated. If the two disagree, the class with fewer permissions applies.
type Access struct {
	// Default is the class of peers whose class isn't determined by a certificate or a secret.
	// Default Member.
	Default Class
	// Certificates assign classes to peers by the names in their certificates. The first match
	// applies. If TLS.Allow is set, it has to allow these peers too.
	Certificates []CertificateClass
	// ClientSecrets and ObserverSecrets are the secrets that authenticate a peer as a Client or an
	// Observer. That peer sets the secret as its own Config.Secrets. Each list holds at most two
	// secrets, and requires that Config.Secrets is set on this node. See [Remote.SetSecretsOf].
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
	// Select lists the classes that may send to selections (actor.System.Select). A selection can
	// reach every actor on this node, regardless of Exported. Default none.
	Select []Class
	// Spawn lists the classes that may start the actors offered by [Remote.Offer]. Default
	// none.
	Spawn []Class
}

// CertificateClass assigns a class to nodes by a name in their certificates.
type CertificateClass struct {
	// Name is a pattern for a name in the peer's certificate, with the syntax of TLS.Allow.
	Name  string
	Class Class
}

// check validates the access settings. secrets is the length of Config.Secrets.
func (a Access) check(secrets int) error {
	if a.Default >= classCount {
		return fmt.Errorf("Default: there is no %v", a.Default)
	}
	for _, c := range a.Certificates {
		if c.Class >= classCount {
			return fmt.Errorf("Certificates: %q as %v: there is no such class", c.Name, c.Class)
		}
		if err := certname.ValidatePattern(c.Name); err != nil {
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
			return errors.New("ClientSecrets or ObserverSecrets without Config.Secrets: a peer could connect as a member without any secret")
		}
	}
	for _, list := range [][]Class{a.Stop, a.Select, a.Spawn} {
		if slices.ContainsFunc(list, func(c Class) bool { return c >= classCount }) {
			return errors.New("Stop, Select or Spawn names a class that doesn't exist")
		}
	}
	return nil
}

// classOf returns the class of a peer that presented certificate, which may be nil. proved is true
// if the peer authenticated with a secret, and bySecret is then the class of that secret.
func (a Access) classOf(certificate *x509.Certificate, proved bool, bySecret Class) Class {
	class, known := a.Default, false
	if certificate != nil && len(a.Certificates) > 0 {
		known = true
		for _, c := range a.Certificates {
			if certname.Matches(c.Name, certificate) {
				class = c.Class
				break
			}
		}
	}
	switch {
	case proved && known:
		// A larger Class value has fewer permissions.
		return max(class, bySecret)
	case proved:
		return bySecret
	}
	return class
}

// denied returns the permissions that peers of the given class lack. The decoder refuses their
// messages if the message type requires one of these permissions.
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

// operation is an action that a peer attempts on an actor of this node.
type operation uint8

const (
	opTell operation = iota
	opWatch
	opUnwatch
	opTerminated // tell a local watcher that an actor of the peer has stopped
	opStop
	operationCount
)

func (o operation) String() string {
	return [...]string{"send to", "watch", "unwatch", "report an end to", "stop"}[o]
}

// pathKind is the part of the actor tree that an actor lives in; permissions depend on it.
type pathKind uint8

const (
	pathExported pathKind = iota // a path that matches Access.Exported
	pathReply                    // an ask, or another temporary receiver of replies
	pathUser                     // an application actor that isn't exported
	// pathGuardian is /user or /user/spawned, which receive selections and spawn requests. Those
	// message types require their own permissions.
	pathGuardian
	pathInternal // Troupe's own actors, and any path that fits no other kind
	pathKindCount
)

func (kind pathKind) String() string {
	return [...]string{"exported", "reply", "user", "guardian", "internal"}[kind]
}

// The name and the path of the parent of all actors that other nodes have spawned here; see
// [Remote.Offer].
const (
	spawnedName = "spawned"
	spawnedPath = "/user/" + spawnedName
)

// replyPrefix is the path prefix of asks and of other temporary receivers of replies.
const replyPrefix = "/temp/"

// pathKindOf classifies an actor path for the access rules. A path that isn't canonical counts as
// internal, so that an unusual spelling can't bypass the rules.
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

// ruling is an entry of the rules table: an operation is allowed never, always, or only if
// configured.
type ruling uint8

const (
	never ruling = iota
	always
	granted // allowed if Access lists the class for this operation
)

// rules specifies whether an operation is allowed, by operation, kind of path and class of the
// peer. Combinations that aren't listed are forbidden.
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

// permits reports whether a peer of the given class may perform op on the actor at path.
func (a Access) permits(class Class, op operation, path string) bool {
	if class >= classCount || op >= operationCount {
		return false
	}
	if class == Member && op != opStop {
		return true // fast path for every message; the table gives the same result
	}
	switch rules[op][a.pathKindOf(path)][class] {
	case always:
		return true
	case granted:
		return op == opStop && slices.Contains(a.Stop, class)
	}
	return false
}

// lacking returns the error for a peer of the given class that may not perform op on the actor at
// path. The error names the setting of this node that would allow the operation.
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

// withSetting extends a codec.DeniedError with the name of the setting that would grant the missing
// permission to class. It returns other errors unchanged.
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

// operationOf returns the operation that a system message of the given kind performs, or false if
// the kind is unknown.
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
