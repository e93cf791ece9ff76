package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"tidemark/it/lines"
)

// worker is a share consumer.
type worker struct {
	client *kgo.Client
	polled map[string]*kgo.Record
	failed atomic.Pointer[error] // of an acknowledgement since the last commit
}

func openWorker(bootstrap, group, topic string, limit int32) (w *worker, err error) {
	w = &worker{}
	settings := append(loginOptions(), kgo.SeedBrokers(strings.Split(bootstrap, ",")...),
		kgo.ShareGroup(group), kgo.ConsumeTopics(topic),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				w.failed.Store(&err)
			}
		}))
	if limit > 0 {
		settings = append(settings, kgo.ShareMaxRecords(limit), kgo.ShareMaxRecordsStrict())
	}
	w.client, err = kgo.NewClient(settings...)
	return w, err
}

func (w *worker) poll(wait time.Duration) (results []string, err error) {
	ctx, cancel := context.WithTimeout(background, wait)
	defer cancel()
	fetches := w.client.PollFetches(ctx)
	w.polled = map[string]*kgo.Record{}
	for r := range fetches.RecordsAll() {
		place := fmt.Sprintf("%d:%d", r.Partition, r.Offset)
		w.polled[place] = r
		results = append(results, fmt.Sprintf("%s:%d:%s", place, r.DeliveryCount(), r.Value))
	}
	// The next poll accepts these records, so an error must not hide them.
	if len(results) > 0 || errors.Is(fetches.Err(), context.DeadlineExceeded) {
		return results, nil
	}
	return nil, fetches.Err()
}

func (w *worker) commit() error {
	ctx, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	w.client.MarkAcks(kgo.AckAccept)
	err := w.client.FlushAcks(ctx)
	if failed := w.failed.Swap(nil); failed != nil {
		return *failed
	}
	return err
}

// drain polls with all workers at once until they have count records, or for
// the given time. It returns the number of records.
func drain(workers map[string]*worker, count int64, limit time.Duration) int64 {
	ctx, cancel := context.WithTimeout(background, limit)
	defer cancel()
	var taken atomic.Int64
	var running sync.WaitGroup
	for _, w := range workers {
		running.Go(func() {
			for ctx.Err() == nil {
				if taken.Add(int64(w.client.PollFetches(ctx).NumRecords())) >= count {
					cancel()
				}
			}
		})
	}
	running.Wait()
	return taken.Load()
}

func milliseconds(text string) time.Duration {
	return time.Duration(lines.Number(text)) * time.Millisecond
}

func share() {
	workers := map[string]*worker{}
	lines.Serve(describe, func(words []string) (results []string, err error) {
		w := workers[words[1]]
		switch words[0] {
		case "open":
			workers[words[1]], err = openWorker(words[2], words[3], words[4], int32(lines.Number(words[6])))
		case "poll":
			results, err = w.poll(milliseconds(words[2]))
		case "ack":
			for _, place := range words[3:] {
				w.polled[place].Ack(kgo.AckStatus(lines.Number(words[2])))
			}
		case "commit":
			err = w.commit()
		case "close":
			w.client.Close()
			delete(workers, words[1])
		case "drain":
			results = []string{fmt.Sprint(drain(workers, lines.Number(words[1]), milliseconds(words[2])))}
		default:
			err = fmt.Errorf("no such command: %s", words[0])
		}
		return results, err
	})
}
