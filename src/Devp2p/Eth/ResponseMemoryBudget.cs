namespace OpSync.Devp2p.Eth;

/// <summary>Shares memory among the answers that clients have not taken yet. Safe for any thread.</summary>
/// <remarks>The more of it is taken, the shorter are the next answers with bodies; clients ask again for what is missing. So
/// those that ask for much and read nothing cost little, and nobody has to wait for them.</remarks>
internal sealed class ResponseMemoryBudget
{
    public const int BytesMax = 16 << 20;

    /// <summary>Bytes that there are for everybody, however many have a share.</summary>
    public const int ShareMin = 32_768;

    private long _taken;

    /// <summary>Takes a share of what is left.</summary>
    /// <returns>Bytes, to be given back when the answer has left.</returns>
    public int Take()
    {
        long share = Math.Clamp((BytesMax - Volatile.Read(ref _taken)) / 8, ShareMin, EthProtocol.ResponseSizeSoft);
        Interlocked.Add(ref _taken, share);
        return (int)share;
    }

    public void Return(int share) => Interlocked.Add(ref _taken, -share);
}
