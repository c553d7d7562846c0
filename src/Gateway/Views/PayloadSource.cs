using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Views;

/// <summary>Reads payloads for callers. Like a grain call, a read has a timeout and fails fast during an outage.</summary>
internal sealed class PayloadSource(IPayloadReader reader, Outages outages, TimeProvider time)
{
    /// <summary>Covers the wait for a connection, and the store's own timeout and retries.</summary>
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Reads a page into pooled memory. Dispose it after the last use of its payloads.</summary>
    public Task<ServedPage> ReadPooledAsync(ulong chainId, BlockPageQuery query, CancellationToken cancellationToken) =>
        RunAsync(token => reader.ReadAsync(chainId, query, isPooled: true, token), cancellationToken);

    /// <summary>Reads blocks that may be kept.</summary>
    public async Task<ServedBlock[]> ReadAsync(ulong chainId, BlockPageQuery query) =>
        (await RunAsync(token => reader.ReadAsync(chainId, query, isPooled: false, token), CancellationToken.None)).Blocks;

    /// <inheritdoc cref="IPayloadReader.GetByHashAsync"/>
    public Task<ServedBlock?> GetByHashAsync(ulong chainId, Hash32 hash) =>
        RunAsync(token => reader.GetByHashAsync(chainId, hash, token), CancellationToken.None);

    /// <remarks>The token removes a read from the store's queue. A statement that was sent runs to its end unobserved.</remarks>
    private async Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> read, CancellationToken cancellationToken)
    {
        if (outages.Current is { IsConfirmed: true } outage) throw new OutageException(outage.Text);
        using CancellationTokenSource timeout = new(ReadTimeout, time);
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        Task<T> reading = read(stop.Token);
        reading.Ignore();
        try
        {
            T result = await reading.WaitAsync(stop.Token);
            outages.OnReadCompleted();
            return result;
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException($"Reading stored blocks timed out after {ReadTimeout.TotalSeconds:F0} s.");
        }
    }
}
