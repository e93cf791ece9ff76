// The line format of the drivers (README.md), for those in JavaScript.
'use strict'

const fs = require('node:fs')
const readline = require('node:readline')

const pack = data => data == null ? '-' : Buffer.from(data).toString('base64')
const unpack = field => field === '-' ? null : Buffer.from(field, 'base64')
const say = (...fields) => fs.writeSync(1, fields.join('\t') + '\n')

// The file IT_LOGIN with the text of its CA; undefined: no TLS and no login.
function login () {
  if (!process.env.IT_LOGIN) return undefined
  const read = JSON.parse(fs.readFileSync(process.env.IT_LOGIN, 'utf8'))
  return { ...read, ca: fs.readFileSync(read.ca, 'utf8') }
}

// headers: [name, value] pairs.
const packHeaders = headers =>
  headers.map(([n, v]) => pack(n) + ':' + pack(v)).join(',')

function recordsIn () {
  const lines = fs.readFileSync(0, 'utf8').split('\n').filter(l => l)
  return lines.map(line => {
    const [partition, key, value, headers] = line.split('\t')
    return {
      partition: partition === '-' ? undefined : Number(partition),
      key: unpack(key),
      value: unpack(value),
      headers: headers.split(',').filter(h => h)
        .map(h => h.split(':').map(unpack))
    }
  })
}

const recordOut = (partition, offset, timestamp, key, value, headers) =>
  say(partition, offset, timestamp, pack(key), pack(value),
    packHeaders(headers))

// Runs one verb of a driver, an object with a function for each.
// Sends all messages at once. With singly=1 it sends them one by one, and
// throws the first error only at the end.
async function sendAll (messages, options, send) {
  if (!options.singly) return send(messages)
  let answer, failure
  for (const message of messages) {
    answer = await send([message]).catch(error => { failure ??= error })
  }
  if (failure) throw failure
  return answer
}

// Answers the commands on stdin. `commands` has a function for each, and
// `describe` names an error.
async function transact (commands, describe) {
  for await (const line of readline.createInterface(process.stdin)) {
    const [name, ...args] = line.split('\t')
    try {
      const results = await commands[name](...args)
      say('ok', ...(Array.isArray(results) ? results : []))
    } catch (error) {
      console.error(error)
      say('error', describe(error))
    }
  }
}

function main (driver) {
  const [verb, ...args] = process.argv.slice(2)
  const options = Object.fromEntries(
    args.filter(a => a.includes('=')).map(a => a.split(/=(.*)/s)))
  driver[verb](...args.filter(a => !a.includes('=')), options).then(
    () => process.exit(0),
    error => {
      console.error(require('util').inspect(error, { depth: 8 }))
      process.exit(1)
    })
}

module.exports = {
  login, main, pack, recordOut, recordsIn, say, sendAll, transact
}
