package kafka_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// The contenders.
const (
	bare      = "franz-go"
	entities  = "entities"
	colocated = "colocated" // shards follow the partitions
)

const nodes, keys, partitions, shards = 3, 1000, 6, 120

// reading is the content of a record, and the message of an entity.
type reading struct {
	Number int64   `json:"number"` // counts the records of a key, from 1
	Value  float64 `json:"value"`
	Unit   string  `json:"unit"`
	Site   string  `json:"site"`
}

// workload is a topic and its format. The topic has the workload's id as its name.
type workload struct {
	id     string
	perKey int
	encode func(number int64) []byte
	decode func(value []byte) (reading, error)
}

func workloads(scale int) []workload {
	return []workload{{
		id: "K1", perKey: max(1000/scale, 2),
		encode: func(number int64) []byte {
			return fmt.Appendf(nil, `{"number":%d,"value":%d.5,"unit":"celsius","site":"%s"}`, number, number%40, rand.Text())
		},
		decode: func(value []byte) (r reading, err error) {
			err = json.Unmarshal(value, &r)
			return r, err
		},
	}, {
		id: "K2", perKey: max(2000/scale, 2),
		encode: func(number int64) []byte { return strconv.AppendInt(nil, number, 10) },
		decode: func(value []byte) (r reading, err error) {
			r.Number, err = strconv.ParseInt(string(value), 10, 64)
			return r, err
		},
	}}
}

func (w workload) records() int { return keys * w.perKey }

// fill creates the topic with its records. The keys take turns.
func (w workload) fill(broker string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), compare.RunTime)
	defer cancel()
	if _, err := kadm.NewClient(client).CreateTopic(ctx, partitions, 1, nil, w.id); err != nil {
		return err
	}
	results := kgo.AbortingFirstErrPromise(client)
	for i := range w.records() {
		client.Produce(ctx, &kgo.Record{Topic: w.id, Key: []byte(strconv.Itoa(i % keys)), Value: w.encode(int64(i/keys + 1))}, results.Promise())
	}
	return results.Err()
}

// consumeBare reads the topic in a consumer group with franz-go's defaults, and returns the records per second.
func (w workload) consumeBare(broker string) (float64, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumerGroup(rand.Text()), kgo.ConsumeTopics(w.id))
	if err != nil {
		return 0, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), compare.RunTime)
	defer cancel()
	last := map[string]*int64{}
	for key := range keys {
		last[strconv.Itoa(key)] = new(int64)
	}
	var began time.Time
	for left := w.records(); left > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return 0, err
		}
		if began.IsZero() {
			began = time.Now()
		}
		for r := range fetches.RecordsAll() {
			m, err := w.decode(r.Value)
			number := last[string(r.Key)]
			*number++
			if err != nil || m.Number != *number {
				return 0, errors.Join(err, fmt.Errorf("key %s got record %d in place of %d", r.Key, m.Number, *number))
			}
			left--
		}
	}
	return float64(w.records()) / time.Since(began).Seconds(), nil
}
