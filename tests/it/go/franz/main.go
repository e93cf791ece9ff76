// The driver of franz-go (see drivers/README.md).
package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"tidemark/it/lines"
)

var background = context.Background()

var codecs = map[string]kgo.CompressionCodec{
	"gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	"none": kgo.NoCompression(),
}

func connect(bootstrap string, options ...kgo.Opt) (*kgo.Client, error) {
	options = append(options, loginOptions()...)
	return kgo.NewClient(append(options, kgo.SeedBrokers(bootstrap))...)
}

func produce(bootstrap, topic string, records []lines.Record, options lines.Options) error {
	// The client creates no topics unless it is told to.
	settings := []kgo.Opt{kgo.AllowAutoTopicCreation()}
	if codec, found := options["codec"]; found {
		settings = append(settings, kgo.ProducerBatchCompression(codecs[codec]))
	}
	if acks, found := options["acks"]; found && acks != "all" {
		settings = append(settings, kgo.DisableIdempotentWrite(),
			kgo.RequiredAcks(map[string]kgo.Acks{"0": kgo.NoAck(), "1": kgo.LeaderAck()}[acks]))
	} else if options["idempotent"] == "0" {
		settings = append(settings, kgo.DisableIdempotentWrite())
	}
	if _, found := options["linger_ms"]; found {
		settings = append(settings, kgo.ProducerLinger(
			time.Duration(options.Number("linger_ms", 0))*time.Millisecond))
	}
	if len(records) > 0 && records[0].Partition >= 0 {
		settings = append(settings, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	client, err := connect(bootstrap, settings...)
	if err != nil {
		return err
	}
	defer client.Close()
	sent := make([]*kgo.Record, len(records))
	for i, r := range records {
		sent[i] = &kgo.Record{Topic: topic, Partition: r.Partition, Key: r.Key, Value: r.Value}
		for _, h := range r.Headers {
			sent[i].Headers = append(sent[i].Headers, kgo.RecordHeader{Key: h.Name, Value: h.Value})
		}
	}
	if err := client.ProduceSync(background, sent...).FirstErr(); err != nil {
		return err
	}
	for _, r := range sent {
		lines.Say(r.Partition, r.Offset)
	}
	return nil
}

// read calls each for count records.
func read(client *kgo.Client, count int, each func(*kgo.Record)) error {
	for count > 0 {
		fetches := client.PollRecords(background, count)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(each)
		count -= fetches.NumRecords()
	}
	return nil
}

func consume(bootstrap, topic string, count int) error {
	client, err := connect(bootstrap, kgo.ConsumeTopics(topic))
	if err != nil {
		return err
	}
	defer client.Close()
	return read(client, count, func(r *kgo.Record) {
		headers := make([]lines.Header, len(r.Headers))
		for i, h := range r.Headers {
			headers[i] = lines.Header{Name: h.Key, Value: h.Value}
		}
		lines.RecordOut(r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value, headers)
	})
}

// partitions are those that a member has: it is told of changes alone.
type partitions struct {
	lock sync.Mutex
	ours map[int32]bool
}

func (p *partitions) change(has bool) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, changed map[string][]int32) {
		p.lock.Lock()
		defer p.lock.Unlock()
		for _, ofTopic := range changed {
			for _, partition := range ofTopic {
				if has {
					p.ours[partition] = true
				} else {
					delete(p.ours, partition)
				}
			}
		}
		lines.Assigned(slices.Collect(maps.Keys(p.ours)))
	}
}

func group(bootstrap, topic, group string, options lines.Options) error {
	state := partitions{ours: map[int32]bool{}}
	settings := []kgo.Opt{
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(state.change(true)),
		kgo.OnPartitionsRevoked(state.change(false)),
		kgo.OnPartitionsLost(state.change(false)),
	}
	if options["reset"] == "latest" {
		settings = append(settings, kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	}
	if ms := options.Number("session_ms", 0); ms > 0 {
		settings = append(settings, kgo.SessionTimeout(time.Duration(ms)*time.Millisecond))
	}
	if ms := options.Number("heartbeat_ms", 0); ms > 0 {
		settings = append(settings, kgo.HeartbeatInterval(time.Duration(ms)*time.Millisecond))
	}
	if rack, found := options["rack"]; found {
		settings = append(settings, kgo.Rack(rack))
	}
	if instance, found := options["instance"]; found {
		settings = append(settings, kgo.InstanceID(instance))
	}
	if options["protocol"] == "consumer" {
		settings = append(settings, kgo.ServerSideBalancer())
	}
	if options["remote"] == "range" {
		settings = append(settings, kgo.Balancers(kgo.RangeBalancer()))
	}
	if options["pattern"] == "1" {
		settings = append(settings, kgo.ConsumeRegex())
	}
	client, err := connect(bootstrap, settings...)
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()
	polling, end := context.WithCancel(background)
	lines.OnTerm(end)
	for left := options.Number("count", 1<<62); left > 0; {
		fetches := client.PollFetches(polling)
		if polling.Err() != nil {
			return nil
		}
		// Without a coordinator, the client reports every 20th failed attempt.
		for _, failure := range fetches.Errors() {
			if !strings.Contains(failure.Err.Error(), "still retrying") {
				return failure.Err
			}
		}
		fetches.EachRecord(func(r *kgo.Record) {
			lines.Say("record", r.Partition, r.Offset, lines.Pack(r.Value))
		})
		if fetches.NumRecords() > 0 {
			err := client.CommitRecords(background, fetches.Records()...)
			if err == nil {
				lines.Say("committed")
			} else if !errors.Is(err, kerr.RebalanceInProgress) &&
				!errors.Is(err, kerr.IllegalGeneration) &&
				!errors.Is(err, kerr.StaleMemberEpoch) {
				return err
			}
		}
		left -= int64(fetches.NumRecords())
		client.AllowRebalance()
	}
	return nil
}

func offsets(bootstrap, topic string, partition int32, timestamp int64) error {
	client, err := connect(bootstrap)
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	var at int64
	for _, ask := range []struct {
		name string
		ask  func() (kadm.ListedOffsets, error)
	}{
		{"beginning", func() (kadm.ListedOffsets, error) { return admin.ListStartOffsets(background, topic) }},
		{"end", func() (kadm.ListedOffsets, error) { return admin.ListEndOffsets(background, topic) }},
		{"at", func() (kadm.ListedOffsets, error) {
			return admin.ListOffsetsAfterMilli(background, timestamp, topic)
		}},
	} {
		listed, err := ask.ask()
		if err == nil {
			err = listed.Error()
		}
		if err != nil {
			return err
		}
		found, _ := listed.Lookup(topic, partition)
		lines.Say(ask.name, found.Offset)
		at = found.Offset
	}
	reader, err := connect(bootstrap, kgo.ConsumePartitions(
		map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().At(at)}}))
	if err != nil {
		return err
	}
	defer reader.Close()
	return read(reader, 1, func(r *kgo.Record) { lines.Say("seek", lines.Pack(r.Value)) })
}

func admin(bootstrap, what, topic string, rest []string) error {
	client, err := connect(bootstrap)
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	switch what {
	case "create":
		_, err = admin.CreateTopic(background, int32(lines.Number(rest[0])), -1, nil, topic)
	case "delete":
		_, err = admin.DeleteTopic(background, topic)
	case "grow":
		var grown kadm.CreatePartitionsResponses
		grown, err = admin.UpdatePartitions(background, int(lines.Number(rest[0])), topic)
		err = errors.Join(err, grown.Error())
	case "set":
		var set kadm.AlterConfigsResponses
		set, err = admin.AlterTopicConfigs(background, []kadm.AlterConfig{
			{Op: kadm.SetConfig, Name: rest[0], Value: &rest[1]}}, topic)
		for _, one := range set {
			err = errors.Join(err, one.Err)
		}
	case "configs":
		var configs kadm.ResourceConfigs
		configs, err = admin.DescribeTopicConfigs(background, topic)
		for _, resource := range configs {
			err = errors.Join(err, resource.Err)
			for _, config := range resource.Configs {
				lines.Say(config.Key, config.MaybeValue())
			}
		}
	default:
		var topics kadm.TopicDetails
		topics, err = admin.ListTopics(background)
		for _, name := range topics.Names() {
			lines.Say(name)
		}
	}
	return err
}

func cluster(bootstrap, topic string, offset int64) error {
	client, err := connect(bootstrap)
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	first := kadm.TopicsSet{}
	first.Add(topic, 0)

	brokers, err := admin.BrokerMetadata(background)
	if err != nil {
		return err
	}
	lines.Say("controller", brokers.Controller)
	upTo := kadm.Offsets{}
	upTo.AddOffset(topic, 0, offset, -1)
	trimmed, err := admin.DeleteRecords(background, upTo)
	if err != nil || trimmed[topic][0].Err != nil {
		return errors.Join(err, trimmed[topic][0].Err)
	}
	lines.Say("trimmed", trimmed[topic][0].LowWatermark)
	dirs, err := admin.DescribeAllLogDirs(background, first)
	if err != nil {
		return err
	}
	dirs.Each(func(d kadm.DescribedLogDir) { lines.Say("bytes", d.Size()) })
	moves, err := admin.ListPartitionReassignments(background, first)
	if err != nil {
		return err
	}
	lines.Say("reassignments", len(moves))
	elected, err := admin.ElectLeaders(background, kadm.ElectPreferredReplica, first)
	var refused *kerr.Error
	if err != nil || !errors.As(elected[topic][0].Err, &refused) {
		return errors.Join(err, fmt.Errorf("elected: %v", elected))
	}
	lines.Say("election", refused.Code)
	described, err := admin.DescribeProducers(background, first)
	if err != nil {
		return err
	}
	lines.Say("producers", len(described[topic].Partitions[0].ActiveProducers))
	return nil
}

func main() {
	lines.Main(lines.Driver{
		Module: "github.com/twmb/franz-go", Produce: produce, Consume: consume,
		Group: group, Offsets: offsets, Admin: admin, Cluster: cluster,
		Transactions: transactions, Share: share,
	})
}
