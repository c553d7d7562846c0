// Follows the events of a contract with three libraries as they come, over HTTP and WebSockets. Each line on stdin is answered
// with what each of them holds to be true now, and is refused if one has failed, unless it has "mayFail". With "past" they also
// read what there was before, as programs do that begin again.
import { Contract, JsonRpcProvider, WebSocketProvider } from 'ethers'
import { createPublicClient, http, parseAbiItem, webSocket } from 'viem'
import { Web3 } from 'web3'
import { createInterface } from 'node:readline'

const { url, address, past } = JSON.parse(process.argv[2])
const socketUrl = url.replace('http:', 'ws:')
const transfer = 'event Transfer(address indexed from, address indexed to, uint256 value)'
const event = parseAbiItem(transfer)
const known = {}, faults = []
console.log = console.error   // ethers logs its retries there
process.on('uncaughtException', e => faults.push(`${e}`))   // one that gives up does not end the others

// Drop removed logs.
function take (name, log) {
  if (log.removed) known[name].delete(log.transactionHash)
  else known[name].set(log.transactionHash, Number(log.blockNumber))
}

function watch (name, begin) {
  known[name] = new Map()
  return begin(log => take(name, log))
}

const viem = transport => async on => {
  const client = createPublicClient({ transport, pollingInterval: 200 })
  client.watchEvent({ address, event, onLogs: logs => logs.forEach(on), onError: e => faults.push(`${e}`) })
  if (past) (await client.getLogs({ address, event, fromBlock: 0n })).forEach(on)
}
const ethers = provider => async on => {
  const contract = new Contract(address, [transfer], provider)
  await contract.on('Transfer', (from, to, value, found) => on(found.log))
  if (past) (await contract.queryFilter('Transfer', 0)).forEach(on)
}
// ethers neither reports a closed socket nor reconnects.
const ethersSocket = new WebSocketProvider(socketUrl)
ethersSocket.websocket.onclose = ({ code, reason }) => faults.push(`The socket of ethers was closed with ${code} ${reason}`)

await Promise.all([
  // The others can keep this process busy for longer than viem waits. It would then drop an answer that has come, with its logs.
  watch('viem over http', viem(http(url, { timeout: 240_000 }))),
  watch('viem over a socket', viem(webSocket(socketUrl))),
  watch('ethers over http', ethers(new JsonRpcProvider(url, undefined, { pollingInterval: 200 }))),
  watch('ethers over a socket', ethers(ethersSocket)),
  watch('web3 over a socket', async on => {
    const client = new Web3(socketUrl)
    const subscription = await client.eth.subscribe('logs', { address })
    subscription.on('data', on)
    subscription.on('changed', on)
    subscription.on('error', e => faults.push(`${e}`))
    if (past) (await client.eth.getPastLogs({ address, fromBlock: 0 })).forEach(on)
  })
])

process.stdout.write(JSON.stringify({ address: url, peer: '' }) + '\n')
for await (const line of createInterface({ input: process.stdin })) {
  const isWell = faults.length === 0 || JSON.parse(line).mayFail
  const logs = Object.fromEntries(Object.entries(known).map(([name, all]) => [name, Object.fromEntries(all)]))
  process.stdout.write(JSON.stringify({ ok: isWell, error: faults.join(), logs }) + '\n')
}

process.exit(0)
