using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Grains.Fetching;
using OpSync.Silo.Chains;
using OpSync.Silo.Peers;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.Gossip;

/// <summary>Requests blocks with their sequencer signatures from OpSync peers.</summary>
/// <remarks>The peer is not trusted; only the signature is.</remarks>
internal sealed class SignedBlockFetcher(PeerLinks links, SourceFailoverClient client, SignerDirectory signers)
{
    private static readonly SourceRetryOptions Retry = new(TimeSpan.FromSeconds(3)) { SourcesMax = 3 };

    /// <summary>
    /// Finds a block that is newer than the stored head. Gossip carries no blocks older than a minute, so a service that starts
    /// while the sequencer is stalled would otherwise have no sync target.
    /// </summary>
    /// <returns>The block, or null if no peer has one.</returns>
    public async Task<SignedPayload?> FindLatestAsync(
        ServedChain chain, CancellationToken cancellationToken)
    {
        ulong chainId = chain.Spec.ChainId;

        // A store cannot cancel a read that has started, and the silo's shutdown waits for this method.
        BlockId? head = await chain.Store.GetHeadAsync(TrustRank.Signed, cancellationToken).AsTask()
            .WaitAsync(cancellationToken).ConfigureAwait(false);
        ulong known = head?.Number ?? 0;
        await foreach ((PeerKey peer, PeerResponse response) in client.SendAsync(
            chainId, new GetHighestBlockRequest(), Retry, links.Holding(chainId), cancellationToken).ConfigureAwait(false))
        {
            if (response.Value is ulong latest && latest > known
                && await FindAsync(chain.Spec, latest, [peer], cancellationToken).ConfigureAwait(false) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    /// <summary>Finds the block of a height; null if no peer has it with a signature.</summary>
    public async Task<BlockId?> FindAsync(ChainSpec chain, ulong number, CancellationToken cancellationToken) =>
        (await FindAsync(chain, number, links.Holding(chain.ChainId), cancellationToken).ConfigureAwait(false))?.Block.Id;

    private async Task<SignedPayload?> FindAsync(
        ChainSpec chain, ulong number, IEnumerable<PeerKey> peers, CancellationToken cancellationToken)
    {
        await foreach ((_, PeerResponse response) in client.SendAsync(
            chain.ChainId, new GetSignedBlockRequest(number), Retry, peers, cancellationToken).ConfigureAwait(false))
        {
            if (response.Value is CheckedBlock block && Verify(block, chain) is { } found) return found;
        }

        return null;
    }

    private SignedPayload? Verify(CheckedBlock sent, ChainSpec chain)
    {
        PayloadResponseReader reader = new(chain);
        if (reader.Read(sent.Wire, sent.Id.Number, out BlockInfo facts) != PayloadFault.None
            || signers.FindSigner(chain.ChainId, reader.Ssz, sent.Signature) is not { } signer
            || ExecutionPayloadView.Read(reader.Ssz, facts.Version, out ExecutionPayloadView payload) != PayloadFault.None
            || !TimeDeposit.IsValid(chain, in payload)
            || !L2BlockRef.TryRead(payload, chain, out L2BlockRef block))
        {
            return null;
        }

        StoredBlock stored = new(facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, sent.Wire, sent.Signature);
        return new SignedPayload(block, stored, signer);
    }
}
