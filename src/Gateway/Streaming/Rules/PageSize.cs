using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Streaming.Rules;

/// <summary>The limits of a stream's next page. Large pages cost less CPU per block, and small ones less memory.</summary>
/// <param name="Bytes">A power of two, as the pool's buffers are, so that a page takes exactly what it has reserved.</param>
/// <param name="Count">Maximum number of blocks.</param>
internal readonly record struct PageSize(int Bytes, int Count)
{
    private const int BytesMin = 512 << 10;
    private const int BytesMax = 2 << 20;
    private const int CountMin = 32;
    private const int CountMax = 256;

    /// <summary>A larger page takes at most this fraction of the spare budget, which leaves room for further streams.</summary>
    private const int SpareDivisor = 4;

    /// <summary>A caller that needs longer for a page limits its own stream, and would only hold more memory.</summary>
    private static readonly TimeSpan SendTimeMax = TimeSpan.FromMilliseconds(250);

    /// <summary>The size of a stream's first page, and of the pages at the tip.</summary>
    public static PageSize Smallest { get; } = new(BytesMin, CountMax);

    public BlockPageQuery Query(ulong first, ulong last) => new(first, last, Count, Bytes);

    /// <summary>Returns the size that the stream wants after a page of this size.</summary>
    /// <param name="sendTime">The time that the caller needed to consume the page.</param>
    public PageSize After(int blocks, long bytes, TimeSpan sendTime)
    {
        if (bytes < Bytes / 2) return Smallest;

        // The store scans the index for every height of a page, so request few more than can fit.
        int wanted = sendTime > SendTimeMax ? BytesMin : BytesMax;
        return new PageSize(wanted, (int)Math.Clamp(2L * blocks * wanted / bytes, CountMin, CountMax));
    }

    /// <summary>Shrinks a large page while memory is scarce.</summary>
    /// <param name="spare">The caller's unused budget, in bytes.</param>
    public PageSize Within(long spare)
    {
        int bytes = Bytes;
        while (bytes > BytesMin && bytes > spare / SpareDivisor) bytes /= 2;
        return this with { Bytes = bytes };
    }
}
