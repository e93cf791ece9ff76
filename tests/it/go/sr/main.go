// franz-go's client of the schema registry: see ../../drivers/README.md.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"

	"github.com/twmb/franz-go/pkg/sr"
)

type job struct {
	Verb, Topic      string
	Schema, Imported sr.Schema
	Payload, Bytes   []byte
}

var (
	ctx    = context.Background()
	header sr.ConfluentHeader
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func write(client *sr.Client, j job) any {
	var index []int
	if j.Schema.Type == sr.TypeProtobuf {
		index = []int{0}
	}
	must(client.CreateSchema(ctx, j.Schema.References[0].Subject, j.Imported))
	version := must(client.CreateSchema(ctx, j.Topic+"-value", j.Schema))
	return append(must(header.AppendEncode(nil, version.ID, index)), j.Payload...)
}

func read(client *sr.Client, j job) any {
	id, payload, err := header.DecodeID(j.Bytes)
	check(err)
	schema := must(client.SchemaByID(ctx, id))
	if schema.Type == sr.TypeProtobuf {
		_, payload, err = header.DecodeIndex(payload, 1)
		check(err)
	}
	reference := schema.References[0]
	imported := must(client.SchemaByVersion(ctx, reference.Subject, reference.Version))
	return map[string]any{"payload": payload, "texts": []string{imported.Schema.Schema, schema.Schema}}
}

func manage(client *sr.Client, j job) any {
	subject := j.Topic + "-value"
	version := must(client.LookupSchema(ctx, subject, j.Schema))
	check(client.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, subject)[0].Err)
	check(client.SetMode(ctx, sr.ModeReadOnly, subject)[0].Err)
	seen := map[string]any{
		"level":      client.Compatibility(ctx, subject)[0].Level,
		"mode":       client.Mode(ctx, subject)[0].Mode,
		"text":       must(client.SchemaTextByID(ctx, version.ID)),
		"listed":     len(must(client.AllSchemas(sr.WithParams(ctx, sr.SubjectPrefix(subject))))),
		"importer":   must(client.SchemaReferences(ctx, j.Schema.References[0].Subject, 1))[0].Subject,
		"compatible": must(client.CheckCompatibility(ctx, subject, -1, j.Imported)).Is,
	}
	check(client.ResetMode(ctx, subject)[0].Err)
	check(client.ResetCompatibility(ctx, subject)[0].Err)
	check(client.DeleteSchema(ctx, subject, 1, sr.SoftDelete))
	seen["deleted"] = must(client.DeleteSubject(ctx, subject, sr.HardDelete))
	return seen
}

// serve answers a failure too, so that later tests still have their driver.
func serve(j job) (answer any) {
	defer func() {
		if failure := recover(); failure != nil {
			answer = map[string]string{"error": fmt.Sprint(failure)}
		}
	}()
	verbs := map[string]func(*sr.Client, job) any{"write": write, "read": read, "manage": manage}
	return verbs[j.Verb](must(sr.NewClient(sr.URLs(os.Args[1]))), j)
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var j job
		check(input.Decode(&j))
		check(json.NewEncoder(os.Stdout).Encode(serve(j)))
	}
}
