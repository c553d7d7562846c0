// A node of ChainSafe's discv5 that the interop tests drive: one JSON command per line on stdin, one JSON answer per line on stdout.
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { Discv5 } from '@chainsafe/discv5'
import { SignableENR } from '@chainsafe/enr'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { multiaddr } from '@multiformats/multiaddr'

const address = multiaddr(`/ip4/127.0.0.1/udp/${await freePort()}`)
const privateKey = await generateKeyPair('secp256k1')
const enr = SignableENR.createFromPrivateKey(privateKey)
enr.setLocationMultiaddr(address)
// The default timeout of 1 s can expire on a busy machine.
const config = { enrUpdate: false, requestTimeout: 30_000 }
const node = Discv5.create({ enr, privateKey, bindAddrs: { ip4: address }, config })
await node.start()

const commands = {
  add ({ record }) {
    node.addEnr(record)
    return {}
  },
  async ping ({ record }) {
    const { enrSeq, addr } = await node.sendPing(decode(record))
    return { seq: Number(enrSeq), port: addr.port }
  },
  async nodes ({ record, distances }) {
    return { records: (await node.sendFindNode(decode(record), distances)).map(r => r.encodeTxt()) }
  },
  async talk ({ record }) {
    return { length: (await node.sendTalkReq(decode(record), Buffer.from('hello'), 'test-protocol')).length }
  },
  async search () {
    return { records: (await node.findRandomNode()).map(r => r.encodeTxt()) }
  }
}

// The library knows a node's key once its record is in the table.
function decode (record) {
  node.addEnr(record)
  return node.kadValues().find(r => r.encodeTxt() === record)
}

async function freePort () {
  const socket = createSocket('udp4')
  socket.bind(0, '127.0.0.1')
  await once(socket, 'listening')
  const { port } = socket.address()
  await new Promise(resolve => socket.close(resolve))
  return port
}

console.log(JSON.stringify({ address: node.enr.encodeTxt(), peer: node.enr.nodeId }))
for await (const line of createInterface({ input: process.stdin })) {
  const { op, ...rest } = JSON.parse(line)
  try {
    console.log(JSON.stringify({ ok: true, ...await commands[op](rest) }))
  } catch (e) {
    console.log(JSON.stringify({ ok: false, error: String(e?.stack ?? e) }))
  }
}
process.exit(0)
