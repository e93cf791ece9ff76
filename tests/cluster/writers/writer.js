// writer.js BOOTSTRAP NAME: see writer_process.py. It sends one record at a
// time, and chooses the partition itself.
'use strict'

const path = require('node:path')
const readline = require('node:readline')
const { Kafka, logLevel } = require(
  path.join(String(process.env.IT_BUILD), 'node', 'node_modules', 'kafkajs'))

async function main (bootstrap, name) {
  const producer = new Kafka(
    { brokers: bootstrap.split(','), logLevel: logLevel.NOTHING }).producer()
  await producer.connect()
  console.log('ready')
  for await (const line of readline.createInterface(process.stdin)) {
    const [number, topic, , key] = line.split(' ')
    const messages = [{ key, value: `${name} ${number}` }]
    await producer.send({ topic, messages }).then(
      () => console.log(`ok ${number}`),
      error => console.log(`failed ${number} ${JSON.stringify(error.message)}`))
  }
  await producer.disconnect()
}

main(...process.argv.slice(2))
