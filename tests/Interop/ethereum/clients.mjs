// Reads a chain from a running service as wallets and scripts do: with ethers and viem as they come, without a setting of their own.
import { JsonRpcProvider, Transaction } from 'ethers'
import { createPublicClient, http } from 'viem'
import { deepStrictEqual } from 'node:assert'

const [url, last] = [process.argv[2], Number(process.argv[3])]
const heights = Array.from({ length: last }, (_, i) => i + 1)

// ethers, at the address itself: it makes an object of every transaction and throws where a field is missing.
// This service has no receipts, so its deposits have no nonce, and ethers can read only the other transactions.
const ethers = new JsonRpcProvider(url)
deepStrictEqual(await ethers.getBlockNumber(), last)
const blocks = await Promise.all(heights.map(n => ethers.getBlock(n)))
const full = await Promise.all(blocks.map(block => ethers.send('eth_getBlockByHash', [block.hash, true])))
const all = full.flatMap(block => block.transactions)
const deposits = all.filter(transaction => transaction.type === '0x7e')
deepStrictEqual(deposits.filter(deposit => 'nonce' in deposit), [])
const hashes = all.filter(transaction => transaction.type !== '0x7e').map(transaction => transaction.hash)
const signed = []
while (hashes.length > 0) {
  for (const transaction of await Promise.all(hashes.splice(0, 100).map(hash => ethers.getTransaction(hash)))) {
    // The sender that ethers recovers, and the hash of its re-encoding.
    const { hash, from } = Transaction.from({ ...transaction.toJSON(), from: null, hash: null, signature: transaction.signature,
      gasPrice: transaction.type === 2 ? null : transaction.gasPrice })
    deepStrictEqual([hash, from], [transaction.hash, transaction.from])
    signed.push(transaction)
  }
}

const newest = signed.at(-1)
deepStrictEqual(await ethers.getTransaction('0x' + '77'.repeat(32)), null)
ethers.destroy()

// viem with its batches: a thousand calls at once go into one request, and one call that fails would be thrown.
const sizes = []
const viem = createPublicClient({ transport: http(url + 'rpc', {
  batch: true, retryCount: 0, timeout: 240_000,
  onFetchRequest: async request => { sizes.push((await request.clone().json()).length) } }) })
const calls = Array.from({ length: 1_000 }, (_, i) => '0x' + (i + 1).toString(16))
const read = await Promise.all(calls.map(height => viem.request({ method: 'eth_getBlockByNumber', params: [height, false] })))
deepStrictEqual(read.map(block => block?.hash), calls.map((_, i) => blocks[i]?.hash))
deepStrictEqual((await viem.getBlock({ includeTransactions: true })).transactions.length, blocks.at(-1).length)
const transaction = await viem.getTransaction({ hash: newest.hash })
deepStrictEqual(transaction, await viem.getTransaction({ blockNumber: BigInt(newest.blockNumber), index: newest.index }))
deepStrictEqual(transaction, await viem.getTransaction({ blockHash: newest.blockHash, index: newest.index }))
deepStrictEqual(await viem.getBlockTransactionCount({ blockHash: newest.blockHash }), blocks[newest.blockNumber - 1].length)
console.log(JSON.stringify({ deposits: deposits.length, signed: signed.length, largestBatch: Math.max(...sizes) }))
