package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"tidemark/it/lines"
)

var transactions = lines.Transactions{Open: open, Read: readCommitted, Describe: describe}

type producer struct{ sarama.SyncProducer }

func open(bootstrap, id string, timeout time.Duration) (lines.Producer, error) {
	config := newConfig()
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Transaction.ID = id
	config.Producer.Transaction.Timeout = timeout
	// A transactional producer is refused without these three.
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Net.MaxOpenRequests = 1
	inner, err := sarama.NewSyncProducer([]string{bootstrap}, config)
	return producer{inner}, err
}

// failure is an error and the state in which it left the producer.
type failure struct {
	error
	status sarama.ProducerTxnStatusFlag
}

func (p producer) check(err error) error {
	if err == nil {
		return nil
	}
	return failure{err, p.TxnStatus()}
}

func (p producer) Begin() error  { return p.check(p.BeginTxn()) }
func (p producer) Commit() error { return p.check(p.CommitTxn()) }
func (p producer) Abort() error  { return p.check(p.AbortTxn()) }

func (p producer) Send(topic string, partition int32, value string) error {
	_, _, err := p.SendMessage(&sarama.ProducerMessage{
		Topic: topic, Partition: partition, Value: sarama.StringEncoder(value)})
	return p.check(err)
}

func committedConfig() *sarama.Config {
	config := newConfig()
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	return config
}

// first is a sarama.ConsumerGroupHandler whose session ends after one message.
type first struct{ message *sarama.ConsumerMessage }

func (*first) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*first) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (f *first) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	f.message = <-claim.Messages()
	return nil
}

func (p producer) Take(bootstrap, group, topic string, _ ...string) (string, error) {
	consumer, err := sarama.NewConsumerGroup([]string{bootstrap}, group, committedConfig())
	if err != nil {
		return "", err
	}
	var handler first
	err = consumer.Consume(context.Background(), []string{topic}, &handler)
	if err = errors.Join(err, consumer.Close()); err != nil {
		return "", err
	}
	return string(handler.message.Value), p.check(p.AddMessageToTxn(handler.message, group, nil))
}

func readCommitted(bootstrap, topic string, fetchBytes int32, last string) (values []string, err error) {
	config := committedConfig()
	config.Consumer.Fetch.Default = fetchBytes
	consumer, err := sarama.NewConsumer([]string{bootstrap}, config)
	if err != nil {
		return nil, err
	}
	part, err := consumer.ConsumePartition(topic, 0, sarama.OffsetOldest)
	if err != nil {
		return nil, err
	}
	for !slices.Contains(values, last) {
		values = append(values, string((<-part.Messages()).Value))
	}
	return values, errors.Join(part.Close(), consumer.Close())
}

func describe(err error) string {
	failed, _ := errors.AsType[failure](err)
	text := "refused" // by the client itself
	if code, found := errors.AsType[sarama.KError](failed.error); found {
		text = fmt.Sprint("code ", int16(code))
	}
	if failed.status&sarama.ProducerTxnFlagFatalError != 0 {
		text += " fatal"
	}
	if failed.status&sarama.ProducerTxnFlagAbortableError != 0 {
		text += " abortable"
	}
	return text
}
