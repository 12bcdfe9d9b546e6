package kafka_test

import (
	"crypto/tls"
	"encoding/json"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/kafka"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

func ExamplePublish() {
	troupe.Main("notes", troupe.Options{}, func(n *troupe.Node) error {
		if err := n.Register(troupe.Named[AddNote]("notes.AddNote.v1"), troupe.Named[Noted]("notes.Noted.v1")); err != nil {
			return err
		}
		notebooks, err := troupe.EventSourced(n, "notebook", Notebooks{})
		if err != nil {
			return err
		}
		_, err = kafka.Publish(n, "notebook-events", notebooks, kafka.PublisherConfig{
			Brokers: []string{"kafka-1:9092", "kafka-2:9092"},
			Topic:   "notebook-events",
		})
		return err
	})
}

func ExamplePublisherConfig() {
	_ = kafka.PublisherConfig{
		Brokers: []string{"kafka-1:9093"},
		Topic:   "notebook-events",
		Client: []kgo.Opt{
			kgo.DialTLSConfig(&tls.Config{}),
			kgo.SASL(scram.Auth{User: "notes", Pass: os.Getenv("KAFKA_PASSWORD")}.AsSha512Mechanism()),
		},
		Encode: func(e projection.Event) (*kgo.Record, error) {
			noted, ok := e.Value.(Noted)
			if !ok {
				return nil, nil // don't publish other events
			}
			value, err := json.Marshal(map[string]string{"text": noted.Text})
			return &kgo.Record{Value: value}, err
		},
	}
}

// AddNote is the command of a notebook.
type AddNote struct {
	actor.Returns[int]
	Text string
}

// Notebooks is the behaviour of a notebook, whose state is its number of notes.
type Notebooks struct {
	persistence.Effects[int, Noted]
}

func (b Notebooks) Decide(_ int, m AddNote) persistence.Effect[int, Noted] {
	return persistence.ReplyWith(b.Persist(Noted{m.Text}), m, func(notes int) int { return notes })
}

func (Notebooks) Evolve(notes int, _ Noted) int { return notes + 1 }
