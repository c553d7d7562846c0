using Microsoft.Extensions.Hosting;
using OpSync.Codec.OpStack;
using OpSync.Grains.Documents;
using OpSync.Silo.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Hosting;

/// <summary>Reads and checks some blocks before this silo joins its cluster. As soon as it is a member, gateways give it its
/// share of the calls. Without this, the first callers would wait while threads start, methods are compiled and connections
/// are made.</summary>
internal sealed class WarmUp(ChainRegistry chains, TimeProvider time) : IHostedService
{
    /// <summary>Threads that the pool starts at once. Beyond its own number, two on a small machine, it adds one or two a
    /// second.</summary>
    private const int ThreadsMin = 16;

    /// <summary>Blocks read of each chain.</summary>
    private const int BlocksMax = 32;

    private const long BytesMax = 4 << 20;

    /// <summary>Longest delay of the start.</summary>
    private static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(5);

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        ThreadPool.GetMinThreads(out int workers, out int ports);
        ThreadPool.SetMinThreads(Math.Max(workers, ThreadsMin), ports);
        using CancellationTokenSource cancel = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            await Task.WhenAll(chains.Chains.Select(c => Task.Run(() => ReadAsync(c, cancel.Token), cancel.Token)))
                .WaitAsync(TimeMax, time, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            // It joins cold. Whether the store answers is for the probes to tell.
        }

        await cancel.CancelAsync().ConfigureAwait(false);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private static async Task ReadAsync(ServedChain chain, CancellationToken cancellationToken)
    {
        if (await chain.Store.GetHeadAsync(TrustRank.Signed, cancellationToken).ConfigureAwait(false) is not { } head) return;
        PayloadResponseReader reader = new(chain.Spec);
        BlockRange latest = new(head.Number - Math.Min(head.Number, BlocksMax - 1), head.Number);
        foreach (StoredBlock block in await chain.Store.ReadAsync(
            latest, TrustRank.Signed, BlocksMax, BytesMax, cancellationToken).ConfigureAwait(false))
        {
            reader.Read(block.Wire.Span, block.Number, out _);
        }
    }
}
