// The two JavaScript clients of the schema registry: see README.md.
'use strict'

const readline = require('node:readline')
const load = require('node:module').createRequire(`${process.env.IT_BUILD}/node/`)
const [name, url] = process.argv.slice(2)

/**
 * @typedef {{schemaType: string, schema: string}} Body
 * @typedef {Body & {references: {subject: string}[]}} Importer
 * @typedef {{topic: string, schema: Importer, imported: Body, value: object, descriptors: string, message: string}} Job
 * @typedef {{write: () => Promise<Buffer>, read: (bytes: Buffer) => Promise<object>}} Client
 */

/** @type {(job: Job) => Client} */
function kafkajs ({ topic, schema, imported, value }) {
  const { SchemaRegistry } = load('@kafkajs/confluent-schema-registry')
  const registry = new SchemaRegistry({ host: url })
  const type = schema.schemaType
  return {
    async write () {
      await registry.register({ type, ...imported }, { subject: schema.references[0].subject })
      const { id } = await registry.register({ type, ...schema }, { subject: `${topic}-value` })
      return registry.encode(id, value)
    },
    read: bytes => registry.decode(bytes)
  }
}

/** @type {(job: Job) => Client} */
function confluent ({ topic, schema, imported, value, descriptors, message }) {
  const library = load('@confluentinc/schemaregistry')
  const client = new library.SchemaRegistryClient({ baseURLs: [url] })
  const format = { AVRO: 'Avro', JSON: 'Json', PROTOBUF: 'Protobuf' }[schema.schemaType]
  const open = (role, options) => new library[format + role](client, library.SerdeType.VALUE, options)
  return {
    async write () {
      if (format === 'Protobuf') {
        const { createFileRegistry, fromBinary, fromJson } = load('@bufbuild/protobuf')
        const { FileDescriptorSetSchema } = load('@bufbuild/protobuf/wkt')
        const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, Buffer.from(descriptors, 'base64')))
        return open('Serializer', { autoRegisterSchemas: true, registry })
          .serialize(topic, fromJson(registry.getMessage(message), value))
      }
      // With autoRegisterSchemas, the client would guess a schema from the value.
      await client.register(schema.references[0].subject, imported)
      await client.register(`${topic}-value`, schema)
      return open('Serializer', { useLatestVersion: true }).serialize(topic, value)
    },
    read: bytes => open('Deserializer', {}).deserialize(topic, bytes)
  }
}

async function main () {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const job = JSON.parse(line)
    const client = { kafkajs, confluent }[name](job)
    const work = job.verb === 'write'
      ? client.write().then(bytes => bytes.toString('base64'))
      : client.read(Buffer.from(job.bytes, 'base64'))
    const answer = await work.catch(error => ({ error: error.stack }))
    console.log(JSON.stringify(answer, (key, value) => key === '$typeName' ? undefined : value))
  }
}

main()
