// Reads the events of a contract, and the receipts that have them, with three libraries as they come. Fails unless each gets from
// us what it gets from the node.
import { Contract, JsonRpcProvider } from 'ethers'
import { createPublicClient, http, parseAbiItem } from 'viem'
import { Web3 } from 'web3'
import { deepStrictEqual } from 'node:assert'

const [nodeUrl, ourUrl, address] = process.argv.slice(2)
const transfer = 'event Transfer(address indexed from, address indexed to, uint256 value)'

const libraries = {
  async viem (url) {
    const client = createPublicClient({ transport: http(url, { timeout: 240_000 }) })
    const logs = await client.getLogs({ address, event: parseAbiItem(transfer), fromBlock: 0n })
    return { logs, receipts: await Promise.all(logs.map(log => client.getTransactionReceipt({ hash: log.transactionHash }))) }
  },
  async ethers (url) {
    const provider = new JsonRpcProvider(url)
    const logs = await new Contract(address, [transfer], provider).queryFilter('Transfer')
    const receipts = await Promise.all(logs.map(log => log.getTransactionReceipt()))
    provider.destroy()
    return { logs: logs.map(log => ({ ...log.toJSON(), args: log.args.toObject() })), receipts: receipts.map(r => r.toJSON()) }
  },
  async web3 (url) {
    const { eth } = new Web3(url)
    const logs = await eth.getPastLogs({ address, fromBlock: 0 })
    return { logs, receipts: await Promise.all(logs.map(log => eth.getTransactionReceipt(log.transactionHash))) }
  }
}

// A receipt of anvil has two fields that op-geth has not.
const comparable = ({ logs, receipts }) => ({ logs, receipts: receipts.map(({ blobGasPrice, blockTimestamp, ...rest }) => rest) })
const read = {}
for (const [name, library] of Object.entries(libraries)) {
  const [expected, ours] = await Promise.all([nodeUrl, ourUrl].map(library))
  deepStrictEqual(comparable(ours), comparable(expected))
  read[name] = ours.logs.length
}

console.log(JSON.stringify(read))
