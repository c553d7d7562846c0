using OpSync.Contracts.Serving;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Streaming;

/// <summary>Loads single blocks for callers. Room is taken before anything is read, for a block as blocks usually are; one that turns
/// out to need more is let go, and read again once there is room for it.</summary>
internal sealed class BlockLoader(GatewaySettings settings, CallerBudget budget, CallerMetrics metrics, TimeProvider time)
{
    /// <summary>Bytes of a block in its stored and in its sent form, of nearly every block.</summary>
    private const int TypicalBytes = 256 << 10;

    private readonly CallerBudget _slots = new(settings.Limits.BlockLoadsMax, settings.Limits.CallerBlockLoadsMax);

    /// <summary>Loads a block and keeps room for it and for the form in which it is sent.</summary>
    /// <param name="caller">Whose share it takes.</param>
    /// <param name="read">Reads it from the store; null where it is not there.</param>
    /// <returns>The block and its room, to be given back once it is sent; null where the store was too busy.</returns>
    public async Task<Loaded?> LoadAsync(Caller caller, BlockFormat format, Func<Task<StoredPayload?>> read, CancellationToken aborted)
    {
        long reservedBytes = TypicalBytes;
        while (true)
        {
            CallerBudget.Lease lease = await budget.TakeAsync(caller, reservedBytes, aborted);
            bool isKept = false;
            try
            {
                StoredPayload? block;
                using (IDisposable? slot = await _slots.TakeAsync(caller, 1, settings.Limits.RequestTimeout, time, aborted))
                {
                    if (slot is null)
                    {
                        metrics.Refused(nameof(GatewayLimits.BlockLoadsMax));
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

    /// <summary>A block, if there is one, and its room.</summary>
    internal sealed class Loaded(StoredPayload? block, CallerBudget.Lease lease) : IDisposable
    {
        public StoredPayload? Block => block;

        public void Dispose() => lease.Dispose();
    }
}
