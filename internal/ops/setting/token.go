package setting

import "regexp"

// TokenVariable is the environment variable from which a service and the troupe command read the
// management token.
const TokenVariable = "TROUPE_TOKEN"

// tokenField matches a line of an error message that mentions the field Token of management.Config.
var tokenField = regexp.MustCompile(`(management.*)\bToken\b`)

// NameToken returns err with a message that names source, a variable or a flag, instead of the field
// management.Config.Token. Users who have never seen that field then know what to change. It returns
// err itself if source is empty, or if err isn't about the management token.
func NameToken(err error, source string) error {
	if err == nil || source == "" || !tokenField.MatchString(err.Error()) {
		return err
	}
	return reworded{err, tokenField.ReplaceAllString(err.Error(), "${1}"+source)}
}

// reworded replaces the message of an error.
type reworded struct {
	cause   error
	message string
}

func (e reworded) Error() string { return e.message }
func (e reworded) Unwrap() error { return e.cause }
