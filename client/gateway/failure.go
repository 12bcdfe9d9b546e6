package gateway

import (
	"regexp"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

// failureLabel matches the words with which Troupe's errors introduce a panic, or the error with
// which an actor has failed. What follows may contain other users' data, so clients must not read
// it. The gateway has to search the text, because that is all that arrives from another node.
var failureLabel = regexp.MustCompile(`(?:^|[:;] |\n|\()(?:` +
	`panic|[^:]* panicked(?: in Load)?|the store panics|(?:Config\.ShardOf|the function of ByID)[^:]* panics[^:]*` +
	`|its handler has failed` +
	`|the actor has failed and hasn't been restarted yet` +
	`|start of /\S*` + // actor.StartError
	`|the (?:entity|instance) has failed, and waits for the end of its backoff` +
	`|dead letter: discarded` + // a handler has stashed the request, and then failed
	`|[^:]* after a failure` + // of the actor that owns a stream
	`|no worker can start` +
	`): `)

// withoutCause returns the text of an error up to the cause of an actor's failure, if it names one.
func withoutCause(text string) string {
	if label := failureLabel.FindStringIndex(text); label != nil {
		return text[:label[1]] + "see the log of the cluster"
	}
	return text
}

// forClient returns msg as a client may see it. The error in a failure or in the last frame of a
// stream keeps its identity for errors.Is and errors.As, but its text passes [withoutCause].
func forClient(msg any) any {
	switch m := msg.(type) {
	case actor.Failure:
		return actor.Failure{Err: hideCause(m.Err)}
	case flow.Frame:
		if m.Err != nil {
			m.Err = hideCause(m.Err)
			return m
		}
	}
	return msg
}

func hideCause(err error) error {
	if err == nil {
		return nil
	}
	if text := withoutCause(err.Error()); text != err.Error() {
		return asks.Reworded{Err: err, Text: text}
	}
	return err
}
