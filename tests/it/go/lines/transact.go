package lines

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"time"
)

// Producer is a transactional producer.
type Producer interface {
	Begin() error
	Commit() error
	Abort() error
	Send(topic string, partition int32, value string) error
	Take(bootstrap, group, topic string, protocol ...string) (string, error)
}

// Transactions has the client's side of the verb `transact`.
type Transactions struct {
	Open     func(bootstrap, id string, timeout time.Duration) (Producer, error)
	Read     func(bootstrap, topic string, fetchBytes int32, last string) ([]string, error)
	Describe func(error) string
}

func (t Transactions) run(producers map[string]Producer, words []string) (results []string, err error) {
	producer := producers[words[1]]
	switch words[0] {
	case "open":
		producers[words[1]], err = t.Open(words[2], words[3], time.Duration(Number(words[4]))*time.Millisecond)
	case "begin":
		err = producer.Begin()
	case "commit":
		err = producer.Commit()
	case "abort":
		err = producer.Abort()
	case "send":
		err = producer.Send(words[2], int32(Number(words[3])), words[4])
	case "take":
		results = []string{""}
		results[0], err = producer.Take(words[2], words[3], words[4], words[5:]...)
	case "read":
		results, err = t.Read(words[1], words[2], int32(Number(words[3])), words[4])
	default:
		must(fmt.Errorf("no such command: %s", words[0]))
	}
	return results, err
}

func (t Transactions) serve() {
	producers := map[string]Producer{}
	Serve(t.Describe, func(words []string) ([]string, error) { return t.run(producers, words) })
}

// Serve answers the commands on stdin.
func Serve(describe func(error) string, run func(words []string) ([]string, error)) {
	in := bufio.NewScanner(os.Stdin)
	in.Buffer(nil, 1<<24)
	for in.Scan() {
		if results, err := run(strings.Split(in.Text(), "\t")); err != nil {
			fmt.Fprintln(os.Stderr, err)
			Say("error", describe(err))
		} else {
			Say(strings.Join(append([]string{"ok"}, results...), "\t"))
		}
	}
}
