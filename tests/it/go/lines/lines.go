// Package lines has the line format of the drivers (drivers/README.md), for
// those in Go.
package lines

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// Header is a header of a record.
type Header struct {
	Name  string
	Value []byte
}

// Record is one that is to be produced; Partition -1: the client chooses.
type Record struct {
	Partition  int32
	Key, Value []byte
	Headers    []Header
}

// Driver has a function for each verb.
type Driver struct {
	Module  string // of the client
	Produce func(bootstrap, topic string, records []Record, options Options) error
	Consume func(bootstrap, topic string, count int) error
	Group   func(bootstrap, topic, group string, options Options) error
	Offsets func(bootstrap, topic string, partition int32, timestamp int64) error
	Admin   func(bootstrap, what, topic string, rest []string) error
	Cluster func(bootstrap, topic string, offset int64) error

	Transactions Transactions
	Share        func()
}

// Options are the words NAME=VALUE of a command line.
type Options map[string]string

var talking sync.Mutex

// Say prints a line, whole even where two goroutines print.
func Say(fields ...any) {
	texts := make([]string, len(fields))
	for i, field := range fields {
		texts[i] = fmt.Sprint(field)
	}
	talking.Lock()
	defer talking.Unlock()
	if _, err := fmt.Println(strings.Join(texts, "\t")); err != nil {
		os.Exit(1)
	}
}

// Pack makes a field of bytes.
func Pack(data []byte) string {
	if data == nil {
		return "-"
	}
	return base64.StdEncoding.EncodeToString(data)
}

func unpack(field string) []byte {
	if field == "-" {
		return nil
	}
	data, err := base64.StdEncoding.DecodeString(field)
	must(err)
	return data
}

func recordsIn() []Record {
	var records []Record
	in := bufio.NewReader(os.Stdin)
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return records
		}
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		r := Record{Partition: -1, Key: unpack(fields[1]), Value: unpack(fields[2])}
		if fields[0] != "-" {
			r.Partition = int32(Number(fields[0]))
		}
		for pair := range strings.SplitSeq(fields[3], ",") {
			if name, value, found := strings.Cut(pair, ":"); found {
				r.Headers = append(r.Headers, Header{string(unpack(name)), unpack(value)})
			}
		}
		records = append(records, r)
	}
}

// RecordOut prints a record that was read.
func RecordOut(partition int32, offset, timestamp int64, key, value []byte, headers []Header) {
	pairs := make([]string, len(headers))
	for i, h := range headers {
		pairs[i] = Pack([]byte(h.Name)) + ":" + Pack(h.Value)
	}
	Say(partition, offset, timestamp, Pack(key), Pack(value), strings.Join(pairs, ","))
}

// Assigned prints the partitions that a member has.
func Assigned(partitions []int32) {
	slices.Sort(partitions)
	texts := make([]string, len(partitions))
	for i, p := range partitions {
		texts[i] = fmt.Sprint(p)
	}
	Say("assigned", strings.Join(texts, ","))
}

// Number gives an option, or what counts where it is not given.
func (options Options) Number(name string, otherwise int64) int64 {
	if text, found := options[name]; found {
		return Number(text)
	}
	return otherwise
}

// OnTerm calls end after SIGTERM.
func OnTerm(end func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	go func() {
		<-signals
		end()
	}()
}

// Number reads a number of the command line.
func Number(text string) int64 {
	var n int64
	_, err := fmt.Sscanf(text, "%d", &n)
	must(err)
	return n
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func version(module string) {
	build, _ := debug.ReadBuildInfo()
	for _, dependency := range build.Deps {
		if dependency.Path == module {
			Say(strings.TrimPrefix(dependency.Version, "v"))
		}
	}
}

// Main runs one verb of a driver.
func Main(d Driver) {
	var args []string
	options := Options{}
	for _, word := range os.Args[1:] {
		if name, value, found := strings.Cut(word, "="); found {
			options[name] = value
		} else {
			args = append(args, word)
		}
	}
	switch args[0] {
	case "version":
		version(d.Module)
	case "produce":
		must(d.Produce(args[1], args[2], recordsIn(), options))
	case "consume":
		must(d.Consume(args[1], args[2], int(Number(args[3]))))
	case "group":
		must(d.Group(args[1], args[2], args[3], options))
	case "offsets":
		must(d.Offsets(args[1], args[2], int32(Number(args[3])), Number(args[4])))
	case "admin":
		args = append(args, "") // `list` has no topic
		must(d.Admin(args[1], args[2], args[3], args[4:]))
	case "cluster":
		must(d.Cluster(args[1], args[2], Number(args[3])))
	case "transact":
		d.Transactions.serve()
	case "share":
		d.Share()
	default:
		must(fmt.Errorf("no such verb: %s", args[0]))
	}
}
