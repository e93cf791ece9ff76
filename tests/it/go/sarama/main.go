// The driver of sarama (see drivers/README.md).
package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"tidemark/it/lines"
)

func produce(bootstrap, topic string, records []lines.Record, options lines.Options) error {
	config := newConfig()
	config.Producer.Return.Successes = true // or a SyncProducer is refused
	if codec, found := options["codec"]; found {
		if err := config.Producer.Compression.UnmarshalText([]byte(codec)); err != nil {
			return err
		}
	}
	if acks, found := options["acks"]; found {
		config.Producer.RequiredAcks = map[string]sarama.RequiredAcks{
			"0": sarama.NoResponse, "1": sarama.WaitForLocal, "all": sarama.WaitForAll}[acks]
	}
	if options["idempotent"] == "1" {
		config.Producer.Idempotent = true
		config.Producer.RequiredAcks = sarama.WaitForAll
		config.Net.MaxOpenRequests = 1
	}
	config.Producer.Retry.Max = int(options.Number("retries", int64(config.Producer.Retry.Max)))
	config.Producer.Flush.Frequency = time.Duration(options.Number("linger_ms", 0)) * time.Millisecond
	if len(records) > 0 && records[0].Partition >= 0 {
		config.Producer.Partitioner = sarama.NewManualPartitioner
	}
	producer, err := sarama.NewSyncProducer([]string{bootstrap}, config)
	if err != nil {
		return err
	}
	sent := make([]*sarama.ProducerMessage, len(records))
	for i, r := range records {
		sent[i] = &sarama.ProducerMessage{Topic: topic, Partition: r.Partition}
		if r.Key != nil {
			sent[i].Key = sarama.ByteEncoder(r.Key)
		}
		if r.Value != nil {
			sent[i].Value = sarama.ByteEncoder(r.Value)
		}
		for _, h := range r.Headers {
			sent[i].Headers = append(sent[i].Headers, sarama.RecordHeader{Key: []byte(h.Name), Value: h.Value})
		}
	}
	if err := producer.SendMessages(sent); err != nil {
		return err
	}
	for _, message := range sent {
		lines.Say(message.Partition, message.Offset)
	}
	return producer.Close()
}

// read gives the records of some partitions, from an offset on, to each until
// there were count.
func read(client sarama.Client, topic string, partitions []int32, offset int64, count int, each func(*sarama.ConsumerMessage)) error {
	consumer, err := sarama.NewConsumerFromClient(client)
	if err != nil {
		return err
	}
	messages := make(chan *sarama.ConsumerMessage)
	for _, partition := range partitions {
		part, err := consumer.ConsumePartition(topic, partition, offset)
		if err != nil {
			return err
		}
		go func() {
			for message := range part.Messages() {
				messages <- message
			}
		}()
	}
	for ; count > 0; count-- {
		each(<-messages)
	}
	return nil // the process ends: nothing is closed
}

func consume(bootstrap, topic string, count int) error {
	client, err := sarama.NewClient([]string{bootstrap}, newConfig())
	if err != nil {
		return err
	}
	partitions, err := client.Partitions(topic)
	if err != nil {
		return err
	}
	return read(client, topic, partitions, sarama.OffsetOldest, count, func(m *sarama.ConsumerMessage) {
		headers := make([]lines.Header, len(m.Headers))
		for i, h := range m.Headers {
			headers[i] = lines.Header{Name: string(h.Key), Value: h.Value}
		}
		lines.RecordOut(m.Partition, m.Offset, m.Timestamp.UnixMilli(), m.Key, m.Value, headers)
	})
}

// member is a sarama.ConsumerGroupHandler.
type member struct {
	topic string
	left  atomic.Int64
	end   func()
}

func (m *member) Setup(session sarama.ConsumerGroupSession) error {
	lines.Assigned(session.Claims()[m.topic])
	return nil
}

func (m *member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (m *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case message, open := <-claim.Messages():
			if !open {
				return nil
			}
			left := m.left.Add(-1)
			if left < 0 {
				return nil
			}
			lines.Say("record", message.Partition, message.Offset, lines.Pack(message.Value))
			session.MarkMessage(message, "")
			if left == 0 || len(claim.Messages()) == 0 { // all that was polled
				session.Commit()
				lines.Say("committed")
			}
			if left == 0 {
				m.end()
			}
		case <-session.Context().Done():
			return nil
		}
	}
}

func group(bootstrap, topic, name string, options lines.Options) error {
	config := newConfig()
	if options["reset"] != "latest" {
		config.Consumer.Offsets.Initial = sarama.OffsetOldest
	}
	config.Consumer.Offsets.AutoCommit.Enable = false
	if ms := options.Number("session_ms", 0); ms > 0 {
		config.Consumer.Group.Session.Timeout = time.Duration(ms) * time.Millisecond
	}
	if ms := options.Number("heartbeat_ms", 0); ms > 0 {
		config.Consumer.Group.Heartbeat.Interval = time.Duration(ms) * time.Millisecond
	}
	config.Consumer.Group.InstanceId = options["instance"]
	config.RackID = options["rack"]
	consumer, err := sarama.NewConsumerGroup([]string{bootstrap}, name, config)
	if err != nil {
		return err
	}
	consuming, end := context.WithCancel(context.Background())
	lines.OnTerm(end)
	handler := &member{topic: topic, end: end}
	handler.left.Store(options.Number("count", 1<<62))
	for consuming.Err() == nil {
		if err := consumer.Consume(consuming, []string{topic}, handler); err != nil {
			return err
		}
	}
	return consumer.Close()
}

func offsets(bootstrap, topic string, partition int32, timestamp int64) error {
	client, err := sarama.NewClient([]string{bootstrap}, newConfig())
	if err != nil {
		return err
	}
	var at int64
	for _, ask := range []struct {
		name string
		time int64
	}{{"beginning", sarama.OffsetOldest}, {"end", sarama.OffsetNewest}, {"at", timestamp}} {
		if at, err = client.GetOffset(topic, partition, ask.time); err != nil {
			return err
		}
		lines.Say(ask.name, at)
	}
	return read(client, topic, []int32{partition}, at, 1, func(m *sarama.ConsumerMessage) {
		lines.Say("seek", lines.Pack(m.Value))
	})
}

func admin(bootstrap, what, topic string, rest []string) error {
	admin, err := sarama.NewClusterAdmin([]string{bootstrap}, newConfig())
	if err != nil {
		return err
	}
	switch what {
	case "create":
		err = admin.CreateTopic(topic, &sarama.TopicDetail{
			NumPartitions: int32(lines.Number(rest[0])), ReplicationFactor: 1}, false)
	case "delete":
		err = admin.DeleteTopic(topic)
	case "grow":
		err = admin.CreatePartitions(topic, int32(lines.Number(rest[0])), nil, false)
	case "set":
		err = admin.IncrementalAlterConfig(sarama.TopicResource, topic,
			map[string]sarama.IncrementalAlterConfigsEntry{
				rest[0]: {Operation: sarama.IncrementalAlterConfigsOperationSet, Value: &rest[1]}}, false)
	case "configs":
		var configs []sarama.ConfigEntry
		configs, err = admin.DescribeConfig(sarama.ConfigResource{Type: sarama.TopicResource, Name: topic})
		for _, config := range configs {
			lines.Say(config.Name, config.Value)
		}
	default:
		var topics map[string]sarama.TopicDetail
		topics, err = admin.ListTopics()
		for name := range topics {
			lines.Say(name)
		}
	}
	return errors.Join(err, admin.Close())
}

func cluster(bootstrap, topic string, offset int64) error {
	admin, err := sarama.NewClusterAdmin([]string{bootstrap}, newConfig())
	if err != nil {
		return err
	}
	_, controller, err := admin.DescribeCluster()
	if err != nil {
		return err
	}
	lines.Say("controller", controller)
	if err := admin.DeleteRecords(topic, map[int32]int64{0: offset}); err != nil {
		return err
	}
	dirs, err := admin.DescribeLogDirs([]int32{controller})
	if err != nil {
		return err
	}
	for _, dir := range dirs[controller] {
		for _, described := range dir.Topics {
			for _, partition := range described.Partitions {
				if described.Topic == topic && partition.PartitionID == 0 {
					lines.Say("bytes", partition.Size)
				}
			}
		}
	}
	moves, err := admin.ListPartitionReassignments(topic, []int32{0})
	if err != nil {
		return err
	}
	lines.Say("reassignments", len(moves))
	elected, err := admin.ElectLeaders(sarama.PreferredElection, map[string][]int32{topic: {0}})
	if err != nil {
		return err
	}
	if elected[topic][0] == nil {
		return fmt.Errorf("elected: %v", elected)
	}
	lines.Say("election", int16(elected[topic][0].ErrorCode))
	return admin.Close()
}

func main() {
	lines.Main(lines.Driver{
		Module: "github.com/IBM/sarama", Produce: produce, Consume: consume,
		Group: group, Offsets: offsets, Admin: admin, Cluster: cluster,
		Transactions: transactions,
	})
}
