using Microsoft.Extensions.Options;
using OpSync.Codec.Transactions;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Members;
using OpSync.Gateway.Streaming.Receipts;

namespace OpSync.Gateway.Streaming;

/// <summary>The limited resources that all streams of a gateway share for receipts and transactions.</summary>
internal sealed class StreamResources(IOptionsMonitor<GatewaySettings> settings, SenderCache senders) : IDisposable
{
    /// <summary>Separate from the budget for blocks, so that a stream's receipts never keep it from reserving a page.</summary>
    public CallerBudget ReceiptBudget { get; } = new(() => settings.CurrentValue.Limits.ReceiptBytes);

    /// <inheritdoc cref="ReceiptMemory.LargeLists"/>
    public CallerBudget LargeLists { get; } = new(total: 4, perCaller: 1);

    /// <summary>Separate from those of JSON-RPC, so that its calls do not queue behind streams.</summary>
    public BlockThreads Threads { get; } = new(() => settings.CurrentValue.RpcLimits.BlocksMax);

    /// <summary>Leaves one thread and one core to the streams themselves.</summary>
    public SenderPrefetcher SenderPrefetcher => LazyInitializer.EnsureInitialized(ref field, () => new SenderPrefetcher(
        senders, Threads, () => Math.Min(Threads.MaximumConcurrencyLevel, Environment.ProcessorCount) - 1));

    /// <summary>Shared with JSON-RPC.</summary>
    public SenderCache Senders => senders;

    public void Dispose() => Threads.Dispose();
}
