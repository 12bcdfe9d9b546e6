package troupetest

import (
	"cmp"
	"strings"
)

// Event is a server-sent event, as a browser's EventSource reports it.
type Event struct {
	// Type is the event's name, or "message" if the server has given it none.
	Type string
	// ID is the latest id that the server has sent, with this event or an earlier one.
	ID string
	// Data is the event's text. Several lines are joined with "\n".
	Data string
}

// eventParser decodes the format text/event-stream, which may arrive in arbitrary pieces.
type eventParser struct {
	line     []byte   // beginning of a line whose end hasn't arrived
	afterCR  bool     // whether the previous byte was a carriage return
	name, id string   // latest values of the fields "event" and "id"
	data     []string // lines of data of the unfinished event
}

// parse consumes the next piece of the stream, and returns the events that it completes.
func (p *eventParser) parse(text string) (events []Event) {
	for _, b := range []byte(text) {
		switch {
		case b == '\n' && p.afterCR: // CR LF ends only one line
		case b != '\n' && b != '\r':
			p.line = append(p.line, b)
		case len(p.line) > 0:
			p.setField(string(p.line))
			p.line = p.line[:0]
		default: // an empty line ends the event, which a browser drops if it has no field "data"
			if p.data != nil {
				events = append(events, Event{Type: cmp.Or(p.name, "message"), ID: p.id, Data: strings.Join(p.data, "\n")})
			}
			p.name, p.data = "", nil
		}
		p.afterCR = b == '\r'
	}
	return events
}

// setField applies one line. It ignores comments, the field "retry" and unknown fields.
func (p *eventParser) setField(line string) {
	field, value, _ := strings.Cut(line, ":")
	value = strings.TrimPrefix(value, " ")
	switch field {
	case "event":
		p.name = value
	case "id":
		p.id = value
	case "data":
		p.data = append(p.data, value)
	}
}
