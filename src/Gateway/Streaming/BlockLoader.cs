using OpSync.Gateway.Payloads;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Streaming;

/// <summary>
/// Loads single blocks for callers. Memory for a typical block is reserved before reading. A larger block is discarded and read
/// again once enough is reserved.
/// </summary>
internal sealed class BlockLoader(GatewaySettings settings, CallerBudget budget, CallerMetrics metrics, TimeProvider time)
{
    /// <summary>Initial reservation, which covers the stored and encoded size of nearly every block.</summary>
    private const int TypicalBytes = 256 << 10;

    private readonly CallerBudget _slots = new(settings.Limits.BlockLoadsMax, settings.Limits.CallerBlockLoadsMax);

    /// <summary>Loads a block and reserves memory for it and its encoded form.</summary>
    /// <param name="caller">The caller whose budget is used.</param>
    /// <param name="read">Reads the block from the store; returns null if it is not stored.</param>
    /// <returns>The block and its reservation, to be disposed after sending; null if the store was too busy.</returns>
    public async Task<Loaded?> LoadAsync(
        Caller caller, BlockFormat format, Func<Task<ServedBlock?>> read, CancellationToken aborted)
    {
        long reservedBytes = TypicalBytes;
        while (true)
        {
            CallerBudget.Lease lease = await budget.TakeAsync(caller, reservedBytes, aborted);
            bool isKept = false;
            try
            {
                ServedBlock? block;
                using (IDisposable? slot = await _slots.TakeAsync(caller, 1, settings.Limits.RequestTimeout, time, aborted))
                {
                    if (slot is null)
                    {
                        metrics.Refused(nameof(GatewayLimits.BlockLoadsMax), caller);
                        return null;
                    }

                    block = await read();
                }

                long needed = block is null ? 0 : block.Wire.Length + BlockFormatWriter.SentBytesMax(block, format);
                isKept = needed <= reservedBytes;
                if (isKept) return new Loaded(block, lease);
                reservedBytes = needed;
            }
            finally
            {
                if (!isKept) lease.Dispose();
            }
        }
    }

    /// <summary>A block, or null if not found, and its memory reservation.</summary>
    internal sealed class Loaded(ServedBlock? block, CallerBudget.Lease lease) : IDisposable
    {
        public ServedBlock? Block => block;

        public void Dispose() => lease.Dispose();
    }
}
