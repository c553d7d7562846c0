// Gossipsub as op-node has it: no signatures, ids from the content. Heartbeats are an hour apart, so the tests control events.
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { gossipsub } from '@libp2p/gossipsub'

export const gossip = (isSigned) => gossipsub({
  globalSignaturePolicy: isSigned ? 'StrictSign' : 'StrictNoSign',
  allowPublishToZeroTopicPeers: true,
  fallbackToFloodsub: false,
  heartbeatInterval: 3_600_000,
  Dlo: 0,   // or it grafts a peer as soon as that subscribes, and the peer's own GRAFT has no visible effect
  msgIdFn: (message) => createHash('sha256').update(message.data).digest().subarray(0, 20)
})

export function gossipCommands (node) {
  const pubsub = node.services.gossip
  const messages = queueOf(pubsub, 'gossipsub:message', ({ msg }) => describe(msg.data, msg))
  const changes = ['gossipsub:graft', 'gossipsub:prune', 'subscription-change']
  const grafts = queueOf(pubsub, 'gossipsub:graft', (detail) => detail)
  const prunes = queueOf(pubsub, 'gossipsub:prune', (detail) => detail)
  return {
    async subscribe ({ topic }) {
      pubsub.subscribe(topic)
      return {}
    },
    async unsubscribe ({ topic }) {
      pubsub.unsubscribe(topic)
      return {}
    },
    // Answers once a peer has subscribed and can be written to: only then is it grafted with the next subscription.
    async subscriber ({ topic, peer }) {
      while (!pubsub.getSubscribers(topic).some(p => p.toString() === peer)) await anyOf(pubsub, changes)
      while (!pubsub.streamsOutbound.has(peer)) await new Promise(resolve => setImmediate(resolve))   // no event exists
      return {}
    },
    async publish ({ topic, size }) {
      const data = Buffer.alloc(size, createHash('sha256').update(`${size}`).digest())
      const { recipients } = await pubsub.publish(topic, data)
      return { ...describe(data), recipients: recipients.map(p => p.toString()) }
    },
    // Publishes bytes in base64, also such as it published before.
    async send ({ topic, data }) {
      const { recipients } = await pubsub.publish(topic, Buffer.from(data, 'base64'), { ignoreDuplicatePublishError: true })
      return { recipients: recipients.length }
    },
    // js-libp2p opens no other stream on the same connection.
    async resetStream ({ peer }) {
      pubsub.streamsOutbound.get(peer).rawStream.abort(new Error('reset by the test'))
      return {}
    },
    message: async () => await messages(),
    graft: async () => await grafts(),
    prune: async () => await prunes(),
    async mesh ({ topic }) {
      return { peers: pubsub.getMeshPeers(topic) }
    }
  }
}

const describe = (data, { type } = {}) => ({ length: data.length, sha256: createHash('sha256').update(data).digest('hex'), type })

const anyOf = (target, names) => Promise.race(names.map(name => once(target, name)))

// A function that returns the events of one kind in order, and waits for the next where none is left.
function queueOf (target, name, read) {
  const events = []
  let wake = () => {}
  target.addEventListener(name, (event) => {
    events.push(read(event.detail))
    wake()
  })
  return async () => {
    while (events.length === 0) await new Promise(resolve => { wake = resolve })
    return events.shift()
  }
}
