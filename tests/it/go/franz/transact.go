package main

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"tidemark/it/lines"
)

var transactions = lines.Transactions{Open: open, Read: readCommitted, Describe: describe}

// producer is a client, or a session after Take: only a session sends offsets.
type producer struct {
	settings []kgo.Opt
	client   *kgo.Client
	session  *kgo.GroupTransactSession
}

func open(bootstrap, id string, timeout time.Duration) (lines.Producer, error) {
	settings := append(loginOptions(), kgo.SeedBrokers(bootstrap), kgo.TransactionalID(id),
		kgo.TransactionTimeout(timeout), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	client, err := kgo.NewClient(settings...)
	if err == nil {
		_, _, err = client.ProducerID(background)
	}
	return &producer{settings: settings, client: client}, err
}

func (p *producer) Begin() error  { return p.client.BeginTransaction() }
func (p *producer) Commit() error { return p.end(kgo.TryCommit) }
func (p *producer) Abort() error  { return p.end(kgo.TryAbort) }

func (p *producer) end(try kgo.TransactionEndTry) error {
	if p.session == nil {
		return p.client.EndTransaction(background, try)
	}
	committed, err := p.session.End(background, try)
	if err == nil && committed != bool(try) {
		return errors.New("aborted")
	}
	return err
}

func (p *producer) Send(topic string, partition int32, value string) error {
	return p.client.ProduceSync(background,
		&kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)}).FirstErr()
}

// Take replaces the client, so it must come first in its transaction.
func (p *producer) Take(_, group, topic string, protocol ...string) (value string, err error) {
	p.client.Close()
	settings := slices.Concat(p.settings, []kgo.Opt{
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted())})
	if slices.Contains(protocol, "consumer") {
		settings = append(settings, kgo.ServerSideBalancer())
	}
	p.session, err = kgo.NewGroupTransactSession(settings...)
	if err != nil {
		return "", err
	}
	p.client = p.session.Client()
	fetches := p.session.PollRecords(background, 1)
	if err := fetches.Err(); err != nil {
		return "", err
	}
	return string(fetches.Records()[0].Value), p.session.Begin()
}

func readCommitted(bootstrap, topic string, fetchBytes int32, last string) (values []string, err error) {
	client, err := connect(bootstrap, kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxPartitionBytes(fetchBytes),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for err == nil && !slices.Contains(values, last) {
		err = read(client, 1, func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return values, err
}

func describe(err error) string {
	if code, found := errors.AsType[*kerr.Error](err); found {
		return code.Message
	}
	return err.Error()
}
