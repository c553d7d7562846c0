// An execution client of ethereumjs that the interop tests drive: one JSON command per line on stdin, one JSON answer per line on
// stdout. Its RLPx is that of the package; eth/69 is ours, since the package ends at 68.
import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { Common, Mainnet } from '@ethereumjs/common'
import { RLPx } from '@ethereumjs/devp2p'
import { RLP } from '@ethereumjs/rlp'
import { bytesToBigInt, bytesToHex, hexToBytes, utf8ToBytes } from '@ethereumjs/util'
import { keccak256 } from 'ethereum-cryptography/keccak.js'
import snappy from 'snappyjs'

const toNumber = (bytes) => Number(bytesToBigInt(bytes))
const toBytes = (value) => Array.isArray(value) ? value.map(toBytes) : hexToBytes(value)
const say = (value) => process.stdout.write(JSON.stringify(value) + '\n')

// The chain file of the test: each block is [header, transactions, ommers, withdrawals].
const { chain, status, serves, receipts } = JSON.parse(process.argv[2])
const receiptsOf = receipts ? JSON.parse(await readFile(receipts)) : {}
const blocks = new Map()
for (let rest = new Uint8Array(await readFile(chain)); rest.length > 0;) {
  const { data, remainder } = RLP.decode(rest, true)
  const header = RLP.encode(data[0])
  const block = { number: toNumber(data[0][8]), hash: bytesToHex(keccak256(header)), header: data[0], body: data.slice(1) }
  blocks.set(block.number, block).set(block.hash, block)
  rest = remainder
}

let current = null
const waiting = new Map()

class Eth69 {
  constructor (version, peer, send) {
    this.send = (code, message) => send(code, snappy.compress(RLP.encode(message)))
    current = this
    this.ready = new Promise(resolve => { this.resolve = resolve })
    // Not at once: our own Hello may still be on its way out.
    peer.events.once('connect', () => this.send(0, toBytes(status)))
  }

  _handleMessage (code, data) {
    const message = RLP.decode(data)
    if (code === 0) {
      this.status = message
      this.resolve()
    } else if (code === 3) {
      const [id, [start, count, skip, reverse]] = message
      const step = (1 + toNumber(skip)) * (reverse.length > 0 ? -1 : 1)
      const headers = []
      let number = start.length === 32 ? blocks.get(bytesToHex(start))?.number : toNumber(start)
      while (serves && headers.length < toNumber(count) && blocks.has(number)) {
        headers.push(blocks.get(number).header)
        number += step
      }
      this.send(4, [id, headers])
    } else if (code === 5) {
      const [id, hashes] = message
      this.send(6, [id, hashes.map(h => blocks.get(bytesToHex(h))?.body).filter(b => serves && b !== undefined)])
    } else if (code === 15) {
      const [id, hashes] = message
      const known = hashes.map(h => receiptsOf[bytesToHex(h)]).filter(r => r !== undefined)
      this.send(16, [id, known.map(r => RLP.decode(hexToBytes(r)))])
    } else if (code === 4 || code === 6) {
      waiting.get(toNumber(message[0]))(message[1])
    }
  }

  ask (code, id, wanted) {
    return new Promise(resolve => {
      waiting.set(id, resolve)
      this.send(code, [id, wanted])
    })
  }
}

const rlpx = new RLPx(randomBytes(32), {
  common: new Common({ chain: Mainnet }),
  capabilities: [{ name: 'eth', version: 69, length: 18, constructor: Eth69 }],
  clientId: utf8ToBytes('ethereumjs'),
  listenPort: null,
  timeout: 60_000   // the default of 10 s can expire on a busy machine
})
rlpx.events.on('error', () => {})
rlpx.events.on('peer:error', () => {})
let removed
const ended = new Promise(resolve => { removed = resolve })
rlpx.events.on('peer:removed', (peer, reason, byUs) => removed({ reason, byUs: byUs === true }))

const commands = {
  async dial ({ id, port }) {
    await rlpx.connect({ id: hexToBytes(id), address: '127.0.0.1', tcpPort: port, udpPort: port })
    while (current === null) await new Promise(resolve => setImmediate(resolve))
    return {}
  },
  async status () {
    await current.ready
    return { latest: toNumber(current.status[5]), latestHash: bytesToHex(current.status[6]) }
  },
  // Hashes of the headers that come.
  async headers ({ id, start, count, skip, reverse }) {
    const first = typeof start === 'string' ? hexToBytes(start) : start
    const headers = await current.ask(3, id, [first, count, skip, reverse ? 1 : 0])
    return { hashes: headers.map(h => bytesToHex(keccak256(RLP.encode(h)))) }
  },
  // Whether the bodies that come are those of the file.
  async bodies ({ id, hashes }) {
    const bodies = await current.ask(5, id, hashes.map(h => hexToBytes(h)))
    return { same: bodies.map((b, i) => bytesToHex(RLP.encode(b)) === bytesToHex(RLP.encode(blocks.get(hashes[i]).body))) }
  },
  async disconnect ({ reason }) {
    rlpx.getPeers()[0].disconnect(reason)
    return {}
  },
  async ended () { return await ended }
}

rlpx.events.on('listening', async () => {
  say({ address: String(rlpx._server.address().port), peer: bytesToHex(rlpx.id) })
  for await (const line of createInterface({ input: process.stdin })) {
    const command = JSON.parse(line)
    try {
      say({ ok: true, ...await commands[command.op](command) })
    } catch (e) {
      say({ ok: false, error: `${e.name}: ${e.message}` })
    }
  }
  process.exit(0)
})
rlpx.listen(0, '127.0.0.1')
