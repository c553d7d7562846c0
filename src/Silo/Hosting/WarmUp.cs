using Microsoft.Extensions.Hosting;
using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Silo.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Hosting;

/// <summary>
/// Reads and verifies some blocks before this silo joins its cluster. Gateways send calls to a member immediately, and the first
/// callers would otherwise wait for thread creation, JIT compilation and new connections.
/// </summary>
internal sealed class WarmUp(ChainRegistry chains, TimeProvider time) : IHostedService
{
    /// <summary>
    /// Minimum thread pool size. Above its minimum, which is 2 on a small machine, the pool adds only 1 or 2 threads per second.
    /// </summary>
    private const int ThreadsMin = 16;

    /// <summary>Number of blocks read per chain.</summary>
    private const int BlocksMax = 32;

    private const long BytesMax = 4 << 20;

    /// <summary>Maximum time by which warm-up delays startup.</summary>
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
            // Join without warming up. The health probes report whether the store is available.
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
