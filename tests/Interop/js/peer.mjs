// A js-libp2p node that the interop tests drive: one JSON command per line on stdin, one JSON answer per line on stdout.
import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { noise } from '@chainsafe/libp2p-noise'
import { yamux } from '@chainsafe/libp2p-yamux'
import { generateKeyPair, generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { identify } from '@libp2p/identify'
import { ping } from '@libp2p/ping'
import { tcp } from '@libp2p/tcp'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { gossip, gossipCommands } from './gossip.mjs'

// The key type, and what the node can do besides, such as "ed25519+gossip" or "ed25519+gossip+signed".
const [key, ...extras] = process.argv[2].split('+')
const keyType = key === 'ed25519' ? 'Ed25519' : 'secp256k1'
const hasGossip = extras.includes('gossip')
// The defaults of 5 to 10 s can expire on a busy machine.
const timeout = 60_000
const node = await createLibp2p({
  privateKey: await (extras.includes('fixedKey') ? generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(1)) : generateKeyPair(keyType)),
  addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
  transports: [tcp()],
  connectionEncrypters: [noise()],
  streamMuxers: [yamux()],
  services: {
    identify: identify({ maxOutboundStreams: 4, timeout }),
    ping: ping({ timeout }),
    ...(hasGossip && { gossip: gossip(extras.includes('signed')) })
  },
  connectionManager: {
    dialTimeout: timeout,
    inboundUpgradeTimeout: timeout,
    inboundStreamProtocolNegotiationTimeout: timeout,
    outboundStreamProtocolNegotiationTimeout: timeout
  },
  connectionMonitor: { enabled: false }
})

const commands = {
  // Serves DIR/<number>.bin as the whole answer; a missing file is code 1.
  async serve ({ protocols, dir }) {
    await node.handle(protocols, async (stream) => {
      const request = await readAll(stream)
      const number = request.readBigUInt64LE(0)
      const answer = await readFile(`${dir}/${number}.bin`).catch(() => Buffer.from([1]))
      await writeAll(stream, chunks(answer, 60_000))
    })
    return {}
  },
  async dial ({ address }) {
    const connection = await node.dial(multiaddr(address))
    return { peer: connection.remotePeer.toString(), muxer: connection.multiplexer, encryption: connection.encryption }
  },
  // Opens a stream, writes 8 bytes, half-closes, reads to the end.
  async fetch ({ peer, protocols, number }) {
    const connection = node.getConnections().find(c => c.remotePeer.toString() === peer)
    const stream = await connection.newStream(protocols)
    const request = Buffer.alloc(8)
    request.writeBigUInt64LE(BigInt(number))
    const [answer] = await Promise.all([readAll(stream), writeAll(stream, [request])])
    return { protocol: stream.protocol, length: answer.length, sha256: createHash('sha256').update(answer).digest('hex') }
  },
  async ping ({ peer }) {
    const connection = node.getConnections().find(c => c.remotePeer.toString() === peer)
    return { milliseconds: await node.services.ping.ping(connection.remotePeer) }
  },
  async identify ({ peer }) {
    const connection = node.getConnections().find(c => c.remotePeer.toString() === peer)
    const identity = await node.services.identify.identify(connection)
    return { agent: identity.agentVersion, version: identity.protocolVersion, protocols: identity.protocols, observed: identity.observedAddr?.toString() }
  },
  // Stops all I/O without closing a socket, like a host that lost power.
  async freeze () {
    setImmediate(() => process.kill(process.pid, 'SIGSTOP'))
    return {}
  },
  async peers () {
    return { peers: node.getConnections().map(c => c.remotePeer.toString()) }
  },
  ...(hasGossip && gossipCommands(node))
}

async function readAll (source) {
  const parts = []
  for await (const part of source) parts.push(Buffer.from(part.subarray()))
  return Buffer.concat(parts)
}

// Closes only the writing side.
async function writeAll (stream, parts) {
  for (const part of parts) {
    if (!stream.send(part)) await stream.onDrain()
  }
  await stream.close()
}

function * chunks (buffer, size) {
  for (let i = 0; i < buffer.length; i += size) yield buffer.subarray(i, i + size)
}

const say = (value) => process.stdout.write(JSON.stringify(value) + '\n')
say({ address: node.getMultiaddrs()[0].toString(), peer: node.peerId.toString() })

for await (const line of createInterface({ input: process.stdin })) {
  const command = JSON.parse(line)
  try {
    say({ ok: true, ...await commands[command.op](command) })
  } catch (e) {
    say({ ok: false, error: `${e.name}: ${e.message}` })
  }
}
await node.stop()
process.exit(0)
