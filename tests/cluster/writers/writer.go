// writer BOOTSTRAP NAME TIMEOUT_MS: franz-go, see writer_process.py.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func now() string {
	return time.Now().Format("15:04:05.000 ")
}

func main() {
	bootstrap, name := os.Args[1], os.Args[2]
	timeout, err := time.ParseDuration(os.Args[3] + "ms")
	must(err)
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(bootstrap, ",")...),
		kgo.ClientID(name),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProduceRequestTimeout(timeout),
		kgo.UnknownTopicRetries(-1),
		// Otherwise a broker that closes a new connection fails records.
		kgo.AlwaysRetryEOF(),
		kgo.MetadataMinAge(500*time.Millisecond),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, now)))
	must(err)
	fmt.Println("ready")
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var number, key string
		var record kgo.Record
		_, err := fmt.Sscan(input.Text(), &number, &record.Topic, &record.Partition, &key)
		must(err)
		record.Key, record.Value = []byte(key), []byte(name+" "+number)
		client.Produce(context.Background(), &record, func(_ *kgo.Record, err error) {
			if err == nil {
				fmt.Println("ok", number)
			} else {
				fmt.Printf("failed %s %q\n", number, err)
			}
		})
	}
	must(client.Flush(context.Background()))
	client.Close()
}
