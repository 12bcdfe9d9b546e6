package artifact

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"
)

// UserIDMax is the maximum length of a user id in bytes.
const UserIDMax = 256

// Errors for invalid pairs. Test for them with errors.Is.
var (
	// ErrUserID means that the user id is empty, too long or not UTF-8.
	ErrUserID = errors.New("bad user id")
	// ErrArtifactID means that the artifact id is negative.
	ErrArtifactID = errors.New("bad artifact id")
)

// Pair is a user and an artifact. There is one entity for each pair. The zero value is not
// valid, since a user id has at least one byte.
type Pair struct {
	// User is the user's id: 1 to [UserIDMax] bytes of UTF-8.
	User string
	// Artifact is the artifact's id, which must not be negative.
	Artifact int64
}

// Check returns an error if p is invalid. It wraps [ErrUserID] or [ErrArtifactID].
func (p Pair) Check() error {
	switch {
	case p.Artifact < 0:
		return fmt.Errorf("%w: %d is negative, artifact ids start at 0", ErrArtifactID, p.Artifact)
	case p.User == "":
		return fmt.Errorf("%w: it is empty, give 1 to %d bytes", ErrUserID, UserIDMax)
	case len(p.User) > UserIDMax:
		return fmt.Errorf("%w: it is %d bytes long, at most %d", ErrUserID, len(p.User), UserIDMax)
	case !utf8.ValidString(p.User):
		return fmt.Errorf("%w: it is not valid UTF-8", ErrUserID)
	}
	return nil
}

// IDMax is the maximum length in bytes of the result of [Pair.ID]. It equals the length limit for
// entity ids.
const IDMax = 170

// ID returns the id of the pair's entity: the artifact id in decimal, a hyphen and the user
// id. If that is longer than [IDMax], it returns the artifact id, a number sign and the
// SHA-256 of the user id. The first character that isn't a digit ends the artifact id and
// tells the two forms apart, so no two pairs share an id.
func (p Pair) ID() string {
	id := strconv.FormatInt(p.Artifact, 10) + "-" + p.User
	if len(id) <= IDMax {
		return id
	}
	sum := sha256.Sum256([]byte(p.User))
	return strconv.FormatInt(p.Artifact, 10) + "#" + base64.RawURLEncoding.EncodeToString(sum[:])
}
