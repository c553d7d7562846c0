namespace OpSync.Devp2p.Eth;

/// <summary>Memory budget for responses that clients have not read yet. Thread-safe.</summary>
/// <remarks>
/// Body responses get smaller as the budget fills, and clients request the remainder again. Clients that request a lot and never
/// read therefore cost little and block no others.
/// </remarks>
internal sealed class ResponseMemoryBudget
{
    public const int BytesMax = 16 << 20;

    /// <summary>Minimum bytes granted per response, even if the budget is exhausted.</summary>
    public const int ShareMin = 32_768;

    private long _taken;

    /// <summary>Reserves a share of the remaining budget.</summary>
    /// <returns>The bytes reserved, to be returned once the response is sent.</returns>
    public int Take()
    {
        long share = Math.Clamp((BytesMax - Volatile.Read(ref _taken)) / 8, ShareMin, EthProtocol.ResponseSizeSoft);
        Interlocked.Add(ref _taken, share);
        return (int)share;
    }

    public void Return(int share) => Interlocked.Add(ref _taken, -share);
}
